// Sends files and texts to a computer that asks for them.

import { giveFiles } from '../files/give.js'
import { isText } from '../files/names.js'
import { textMax } from '../files/offer.js'
import { takePastedFiles } from '../../../web/files/paste.js'
import { visible } from '../../../web/files/visible.js'
import { awake } from './awake.js'
import { button, h, setText, show } from './dom.js'
import { explain } from './errors.js'
import { size, t } from './lang.js'
import { installer } from './phone.js'
import { newProgress } from './progress.js'
import { deviceName, ownName, setOwnName } from './store.js'

/**
 * Shows the form. computer is { name, max, uses, remember, sent }: its name, how many bytes it accepts,
 * how often its link works, a function that remembers it for the next time, and one to call when everything has arrived. Only the
 * name is necessary. files and text are the first choice.
 */
export function showGiving (remote, computer, { files = [], text = '' } = {}) {
  const name = visible(computer.name || t.someone)
  let chosen = [...files]

  const list = h('ul', { 'aria-label': t.chosen })
  const alarm = h('p', { role: 'alert', class: 'alarm' })
  const input = h('input', { type: 'file', multiple: true, class: 'unseen', onchange: add })
  const camera = h('input', { type: 'file', accept: 'image/*', capture: 'environment', class: 'unseen', onchange: add })
  const touch = matchMedia('(pointer: coarse)').matches
  const message = h('textarea', { rows: 2, dir: 'auto' })
  message.value = text
  const alias = h('input', { autocomplete: 'name', maxlength: 30 })
  alias.value = ownName()

  const form = h('form', { onsubmit: event => { event.preventDefault(); send() } },
    h('div', { class: 'drop' },
      h('label', { class: 'button second' }, input, t.choose),
      touch && h('label', { class: 'button second' }, camera, t.photo),
      !touch && h('p', { class: 'quiet' }, t.drop),
      computer.max < 1e10 && h('p', { class: 'quiet' }, t.largest(size(computer.max)))),
    list,
    h('label', {}, t.message, message),
    h('label', {}, t.yourName, alias),
    alarm,
    h('button', {}, t.send),
    computer.remember && rememberButton(computer))

  /** @this {HTMLInputElement} */
  function add () {
    chosen.push(...this.files)
    this.value = '' // so that the same file can be chosen again
    draw()
  }

  function draw () {
    setText(alarm, '')
    list.replaceChildren(...chosen.map(file => h('li', {}, h('div', { class: 'grow' }, h('bdi', {}, visible(file.name)), h('small', {}, size(file.size))),
      button(t.remove, () => {
        chosen = chosen.filter(other => other !== file)
        draw()
        input.focus()
      }, { class: 'small', 'aria-label': t.removeLabel(visible(file.name)) }))))
  }

  // Files may be dropped anywhere on the page.
  const drop = new AbortController()
  addEventListener('dragover', event => event.preventDefault(), drop)
  addEventListener('drop', event => {
    event.preventDefault()
    const items = [...event.dataTransfer.items].filter(item => item.kind === 'file')
    const isFolder = item => item.webkitGetAsEntry?.()?.isDirectory
    chosen.push(...items.filter(item => !isFolder(item)).map(item => item.getAsFile()))
    draw()
    if (items.some(isFolder)) setText(alarm, t.noFolders)
  }, drop)

  addEventListener('paste', event => {
    chosen.push(...takePastedFiles(event))
    draw()
  }, drop)

  async function send () {
    const total = chosen.reduce((sum, file) => sum + file.size, 0)
    const text = message.value.trim()
    if (!chosen.length && !text) return setText(alarm, t.chooseFirst)
    if (!isText(text, textMax)) return setText(alarm, t.longText)
    if (total > computer.max) return setText(alarm, t.tooMuch(size(total), size(computer.max)))
    setOwnName(alias.value.trim())
    drop.abort()
    await sendTo(remote, computer, { files: chosen, text })
  }

  draw()
  show(h('h1', {}, ...t.sendTo(h('bdi', {}, name))), h('p', { class: 'quiet' }, t.directly, computer.uses === 1 && ' ' + t.worksOnce), form)
}

/** Sends files and a text, and shows how far it is. */
export async function sendTo (remote, computer, { files, text }) {
  const name = visible(computer.name || t.someone)
  const total = files.reduce((sum, file) => sum + file.size, 0)
  const stop = new AbortController()
  const progress = newProgress(t.progressOf(t.files(files.length)))
  const state = h('p', { role: 'status', tabindex: -1 })
  const alarm = h('p', { role: 'alert', class: 'alarm' })
  const cancel = button(t.cancel, () => stop.abort(), { class: 'second' })
  const after = h('div')
  let phase = t.readingFiles

  const draw = () => {
    state.className = remote.route ? '' : 'warn'
    setText(state, remote.route ? phase : t.sendingLost)
  }
  const enter = next => {
    if (phase === next) return
    phase = next
    progress.reset()
    draw()
  }
  for (const event of ['lost', 'back']) remote.addEventListener(event, () => { progress.reset(); draw() }, stop)

  show(h('h1', {}, ...t.sendTo(h('bdi', {}, name))), files.length > 0 && h('p', { class: 'quiet' }, t.files(files.length) + ', ' + size(total)),
    state, progress.element, alarm, cancel, after)
  if (total === 0) phase = t.waiting(name)
  draw()
  let result
  let part = '' // the outcome if files are missing
  try {
    result = await awake(() => giveFiles(remote, files, {
      alias: deviceName(),
      text,
      signal: stop.signal,
      onPart (saved) { part = t.onlyFiles(saved, files.length) },
      onNoSpace () {
        enter(t.noSpaceThere)
        progress.element.hidden = true
      },
      onPrepare (bytes) {
        progress.update(bytes, total)
        if (bytes < total) return
        enter(t.waiting(name))
        progress.element.hidden = true
      },
      onProgress (bytes) {
        enter(t.sending)
        progress.update(bytes, total)
      }
    }))
  } catch (error) {
    result = stop.signal.aborted ? 'cancelled' : error
  }
  stop.abort()
  cancel.hidden = progress.element.hidden = true
  const good = result === 'delivered'
  if (good) computer.sent?.()
  state.className = part ? 'warn' : good ? 'good' : ''
  setText(state, good ? part || t.arrived + ' ' + t.close : result === 'cancelled' ? t.cancelled : '')
  const refusal = phase === t.noSpaceThere ? phase : t.declined(name)
  if (!good && result !== 'cancelled') setText(alarm, result === 'declined' ? refusal : result instanceof Error ? explain(result) : t.stopped)
  if (!good) after.append(button(t.again, () => showGiving(remote, computer, { files, text })))
  else if (computer.sent || computer.uses > 1) after.append(button(t.sendMore, () => showGiving(remote, computer), { class: 'second' }))
  else remote.close()
  state.focus()
}

function rememberButton ({ remember }) {
  const told = h('p', { role: 'status' })
  const install = h('div', { hidden: true }, installer())
  return h('div', {}, button(t.remember, event => {
    remember()
    event.target.hidden = true
    setText(told, t.remembered)
    install.hidden = false
  }, { class: 'second' }), told, install)
}
