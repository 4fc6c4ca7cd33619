// Section for sending files to one person. Existing offers are in offers.js.

import { one, post } from './api.js'
import { $, act, alarm, button, h, keyed, pages, setText, tell } from './dom.js'
import { chooser, copyIn, missing, things, title, working } from './files.js'
import { lang, t } from './lang.js'
import { neighbors } from './lan.js'
import * as names from './names.js'
import { isBlocked, petname, petnames, size, visible, who } from './text.js'
import { said } from './words.js'

let chosen = [] // things from files.js, or {path, name} for files on this computer
let number = 0
const progress = new Map() // progress of preparing files, from 0 to 1, by device

export function start() {
  chooser('send-', add)
  $('send-path').addEventListener('submit', event => {
    event.preventDefault()
    const path = event.target.path.value.trim()
    put([{ path, name: path.split(/[/\\]/).filter(Boolean).pop() ?? path }])
    event.target.reset()
  })
  $('send-terms').addEventListener('submit', event => event.preventDefault())
  $('send-code').addEventListener('click', act(() => send('')))
  draw()
}

// add adds files that were dropped or chosen.
export const add = async dropped => put(await things($('sending'), dropped))

function put(more) {
  chosen.push(...more.map(thing => ({ ...thing, key: ++number })))
  draw()
}

// draw lists the files to send. Files that are being prepared have a progress row instead.
function draw() {
  keyed($('chosen'), chosen.filter(thing => !thing.sending), thing => thing.key, thing => ({
    element: h('li', {}, h('div', { class: 'item' },
      h('div', { class: 'text' }, h('p', { class: 'title' }, h('bdi', {}, visible(thing.name))),
        h('p', { class: 'meta' }, thing.path ? visible(thing.path) : size(thing.size))),
      h('div', { class: 'acts' }, button(t.remove, t.doNotSend(visible(thing.name)), async () => {
        chosen = chosen.filter(other => other !== thing)
        draw()
      })))),
  }))
}

export function shown() {
  one('status').then(now => setText($('code-is-for'), t.codeIsFor(now.reach === 'anywhere'))).catch(alarm)
  names.shown().then(drawDevices).catch(alarm) // also shows contacts that are offline
}

// drawDevices lists the possible receivers without blocked devices. Contacts come first,
// and among them those nearby.
export function drawDevices() {
  if ($('send').hidden) return
  const here = new Map(neighbors().map(n => [n.peer, n]))
  const rows = [...petnames().map(([peer, name]) => ({ peer, name, here: here.has(peer) })),
    ...[...here.values()].filter(n => petname(n.peer) === undefined).map(n => ({ peer: n.peer, name: n.name, here: true }))].filter(r => !isBlocked(r.peer))
  rows.sort((a, b) => (petname(b.peer) !== undefined) - (petname(a.peer) !== undefined) || b.here - a.here || order.compare(a.name, b.name))
  pages($('devices'), rows, r => r.peer, makeDevice, t.noOtherDevice, drawDevices, 8)
}

const order = new Intl.Collator(lang)

function makeDevice(r) {
  const name = h('bdi')
  const meta = h('span', { class: 'meta' })
  const bar = h('progress', { max: 1 })
  const go = button('', '', () => send(r.peer))
  go.append(name, ' ', meta, bar)
  return {
    element: h('li', {}, go),
    update(now) {
      r = now
      const part = progress.get(r.peer)
      setText(name, r.name ? who(r.peer) : t.nameless)
      setText(meta, part !== undefined ? t.preparing(Math.floor(100 * part)) : r.here ? t.isNearby : t.isAway)
      go.setAttribute('aria-label', t.sendTo(name.textContent) + ', ' + (r.here ? t.isNearby : t.isAway))
      bar.hidden = part === undefined
      bar.value = part ?? 0
      bar.setAttribute('aria-label', t.sendTo(name.textContent))
    },
  }
}

// send sends the chosen files and the message to a device, or creates a code if to is
// empty.
async function send(to) {
  let text = $('send-text').value
  if (new Blob([text]).size > textMax) {
    await add(() => [{ path: t.textFile, file: new File([text], t.textFile) }])
    text = $('send-text').value = ''
    tell(t.textAsFile(t.textFile))
  }
  const now = chosen.filter(thing => !thing.sending) // the user may choose more files meanwhile
  if (!now.length && !text.trim()) {
    $('choose-send-files').focus()
    throw new Error(t.chooseFirst)
  }
  const stop = new AbortController()
  const row = working($('sending'), now.length ? title(now) : t.yourMessage, () => stop.abort())
  const mark = part => { // show the progress on the pressed tile, because the row may be out of sight
    if (part === undefined) progress.delete(to)
    else progress.set(to, part)
    drawDevices()
  }
  const sending = on => {
    for (const thing of now) thing.sending = on
    draw()
  }
  row.onpart = mark
  mark(0)
  sending(true)
  try {
    const failed = await copyIn(now.filter(thing => thing.files), row, stop.signal, () => {}, 'Sent ' + today())
    if (failed.length) {
      row.fail(t.nothingSent(missing(failed)), failed, () => send(to))
      return
    }
    offered(await offer(to, now, text, row, stop.signal))
    chosen = chosen.filter(thing => !now.includes(thing))
    if ($('send-text').value === text) $('send-text').value = ''
    row.end()
  } catch (error) {
    row.end()
    throw error
  } finally {
    mark(undefined)
    sending(false)
  }
}

const textMax = 16 << 10 // bytes; the same as report.OfferTextMax
const toDevice = 7 * 86400 // in seconds; the device may be offline for days
const byCode = 3600

function offer(to, things, text, row, signal) {
  const terms = $('send-terms')
  const paths = things.map(thing => thing.path ?? thing.root)
  return post('send', { ...(paths.length && { paths }), ...(text.trim() && { text }), detached: true,
    expire_s: Number(terms.expire.value) || (to ? toDevice : byCode),
    ...(to ? { to } : { receivers: Math.max(1, Math.round(terms.receivers.value)), link: true }) }, line => {
    if (line.event === 'progress') row.at(t.reading, line.done, line.total)
    if (line.event === 'warning') tell(said(line))
  }, signal)
}

let offered = () => {}
// onOffered sets the function to call with each offer that was created here.
export function onOffered(f) { offered = f }

const today = () => new Date(Date.now() - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 10)
