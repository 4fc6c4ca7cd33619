// Sends files or a text to one person: to a device, by a link or by a code. Existing offers are in
// offers.js.

import { post } from './api.js'
import { makeCircle } from './avatar.js'
import { browse } from './browse.js'
import { areNeighborsKnown, devices } from './devices.js'
import { $, act, alarm, button, h, keyed, pages, setText, tell } from './dom.js'
import { chooser, copyIn, identify, missing, readAgain, things, title, working } from './files.js'
import { groupBy } from './groupby.js'
import { lastName } from './here.js'
import { t } from './lang.js'
import { makeRoom } from './now.js'
import { made } from './offers.js'
import { thumbnail } from './pictures.js'
import { go } from './places.js'
import { size, visible, who } from './text.js'
import { said } from './words.js'

/** @typedef {{to?: string, byLink?: boolean}} Receiver a device; without one, a person who gets a code or a link */

let chosen = [] // things from files.js, or {path, name} for files on this computer
/** @type {Receiver} */
let pressed // gets the files that the user is choosing in the browser's dialog
const progress = new Map() // progress of preparing files, from 0 to 1, by device

export function start() {
  chooser('send', add, async () => {
    const thing = await browse(t.chooseToSend, { files: true })
    if (thing) put([thing])
  })
  $('send-terms').addEventListener('submit', event => event.preventDefault())
  for (const id of ['send-code', 'send-link']) $(id).addEventListener('click', act(() => sendOrChoose(receiverOf($(id)))))
  $('send-text').addEventListener('input', drawNextStep)
  $('chosen-clear').addEventListener('click', () => {
    chosen = chosen.filter(thing => thing.sending)
    draw()
    $('choose-send-files').focus() // this button disappears
  })
  $('send-at-once').addEventListener('change', () => {
    const files = [...$('send-at-once').files].map(file => ({ file, path: file.name }))
    $('send-at-once').value = ''
    sendOnly(pressed, () => files).catch(alarm)
  })
  for (const type of ['dragover', 'dragleave', 'drop']) document.addEventListener(type, markDropTarget)
  addEventListener('paste', takePastedText)
  drawNextStep()
}

/** @type {(circle: HTMLElement) => Receiver} */
const receiverOf = circle => ({ to: circle.dataset.peer, byLink: circle.id === 'send-link' })

/** @type {(target: any) => HTMLElement | undefined} */
const findCircle = target => target.closest?.('#receivers .circle')

/** @param {Event} event */
function markDropTarget(event) {
  const target = event.type === 'dragover' && findCircle(event.target)
  for (const circle of $('receivers').querySelectorAll('.circle')) circle.classList.toggle('aimed', circle === target)
}

/**
 * takeDrop sends files that were dropped on a receiver, and adds other dropped files to the chosen ones.
 * @param {Function} dropped
 * @param {EventTarget} target
 */
export function takeDrop(dropped, target) {
  const circle = findCircle(target)
  return circle ? sendOnly(receiverOf(circle), dropped) : add(dropped)
}

/**
 * chooseFor opens the browser's dialog for files, and then sends them.
 * @param {Receiver} receiver
 */
export function chooseFor(receiver) {
  pressed = receiver
  $('send-at-once').click()
}

/**
 * preselect shows the first page with files of this computer as chosen. It sends nothing.
 * @param {string[]} paths
 */
export function preselect(paths) {
  go('send')
  put(paths.map(path => ({ path, name: lastName(path) })))
}

/** @type {Map<string, any[]>} what this tab has sent, by offer. The peer deletes its copies of such files. */
const sentThings = new Map()

/** @typedef {{name: string, kind: string, path?: string, gone?: boolean, changed?: boolean}} Item */

/**
 * chooseAgain adds an earlier transfer to the draft, in place of what its last call has added. It sends nothing. For
 * files that are out of reach, it opens the dialog for choosing them.
 * @param {{offer?: string, files?: Item[], text?: string}} earlier
 */
export async function chooseAgain({ offer, files = [], text = '' }) {
  addEarlierText(text)
  chosen = chosen.filter(thing => thing.sending || !added.things.includes(thing))
  const earlier = sentThings.get(offer) ?? files
  rereading = Promise.all(earlier.map(findPresentVersion))
  const present = await rereading
  added.things = present.filter(Boolean)
  put(added.things)
  $('receivers').querySelector('button').focus()
  const changed = earlier.filter((thing, i) => present[i] && (thing.files ? identify(thing) !== identify(present[i]) : files.some(item => item.changed && item.path === thing.path)))
  const lost = earlier.filter((_, i) => !present[i])
  const notes = [changed.length && t.sendsPresentVersion(title(changed)), lost.length && t.chooseAgain(title(lost))].filter(Boolean)
  if (notes.length) tell(notes.join(' '))
  if (!lost.length) return
  const opener = $(lost[0].folder || lost[0].kind === 'dir' ? 'choose-send-folder' : 'choose-send-files')
  opener.focus()
  if (opener.id === 'choose-send-files') opener.click() // the dialog for folders would cover the note
}

/** @type {{things: any[], text: string}} the part of the draft that is from chooseAgain, and not from the user */
const added = { things: [], text: '' }

/** @param {string} text */
function addEarlierText(text) {
  const field = $('send-text')
  const typed = field.value === added.text ? '' : field.value
  field.value = [typed, text !== typed && text].filter(Boolean).join('\n')
  added.text = typed ? '' : field.value
}

/** @type {Promise<any[]>} resolves when chooseAgain has its files, which the next click must wait for */
let rereading

/** @type {(earlier: any) => Promise<any>} findPresentVersion takes a thing or an Item, and returns nothing if it is out of reach. */
async function findPresentVersion(earlier) {
  if (earlier.files) return readAgain(earlier)
  const { path, kind, gone } = earlier
  return path && !gone ? { path, kind, name: lastName(path) } : undefined
}

/** @type {(offer?: string) => boolean} */
export const wasSentHere = offer => sentThings.has(offer)

/**
 * takePastedText adds a text to the message if it was pasted outside of all fields.
 * @param {ClipboardEvent} event
 */
function takePastedText(event) {
  if (event.defaultPrevented || $('send').hidden || document.querySelector('dialog[open], :is(input, textarea):focus')) return
  $('send-text').value += event.clipboardData.getData('text/plain')
  drawNextStep()
}

// add adds files that were dropped or chosen.
const add = async dropped => put(await things($('sending'), dropped))

const listUnsent = () => chosen.filter(thing => !thing.sending)
const hasDraft = () => listUnsent().length > 0 || $('send-text').value.trim() !== ''

function put(more) {
  const known = new Set(listUnsent().map(identify))
  const { repeated = [], fresh = [] } = Object.fromEntries(groupBy(more, thing => known.has(identify(thing)) ? 'repeated' : 'fresh'))
  if (repeated.length) tell(t.alreadyChosen(title(repeated)))
  chosen.push(...fresh)
  draw()
  $('receivers').scrollIntoView({ block: 'nearest' }) // the next step
}

function drawNextStep() {
  $('stage').classList.toggle('ready', hasDraft())
  setText($('next-step'), hasDraft() ? t.pressToSend : matchMedia('(pointer: coarse)').matches ? t.tapReceiver : t.clickOrDrop)
}

// draw lists the files to send. Files that are being prepared have a progress row instead.
function draw() {
  drawNextStep()
  $('chosen-sum').hidden = listUnsent().length < 2
  setText($('chosen-n'), describeAmount(listUnsent()))
  keyed($('chosen'), listUnsent(), thing => thing, thing => {
    const remove = button(t.remove, t.onThing(t.remove, visible(thing.name)), async () => {
      chosen = chosen.filter(other => other !== thing)
      draw()
    })
    remove.className = 'plain'
    return { element: h('li', { class: 'item' }, thumbnail(describeThing(thing)), h('div', { class: 'text' }, h('bdi', { class: 'title' }, visible(thing.name)), ' ',
      h('span', { class: 'meta' }, thing.path ? visible(thing.path) : size(thing.size))), h('div', { class: 'acts' }, remove)) }
  })
}

/** @type {(things: any[]) => string} The page does not know what is in a path of the peer's computer. */
function describeAmount(things) {
  if (things.some(thing => !thing.files)) return t.items(things.length)
  const files = things.flatMap(thing => thing.files)
  return t.files(files.length) + ' · ' + size(files.reduce((bytes, { file }) => bytes + file.size, 0))
}

/**
 * describeThing returns the fields of a chosen thing that its thumbnail needs.
 * @type {(thing: any) => any}
 */
const describeThing = ({ name, kind, folder, path, files }) => folder ? { name, kind: 'dir' } : { name, kind, path, file: files?.[0].file }

// drawDevices lists the possible receivers.
export function drawDevices() {
  if ($('send').hidden) return
  const all = devices()
  pages($('devices'), all, device => device.peer, makeDevice, '', drawDevices, 6)
  $('receivers').classList.toggle('many', all.length > 2)
  $('no-devices').hidden = !areNeighborsKnown() || all.some(device => device.neighbor)
}

function makeDevice({ peer }) {
  const bar = h('progress', { max: 1 })
  const circle = makeCircle(peer, () => sendOrChoose({ to: peer }))
  circle.element.append(bar)
  return {
    element: h('li', {}, circle.element),
    update(device) {
      const part = progress.get(peer)
      const name = device.name ? who(peer) : t.nameless
      const presence = device.neighbor ? t.isNearby : areNeighborsKnown() ? t.isAway : ''
      const state = part !== undefined ? t.preparing(Math.floor(100 * part)) : presence
      circle.show({ name, state, action: t.sendTo(name), away: !device.neighbor })
      bar.hidden = part === undefined
      bar.value = part ?? 0
      bar.setAttribute('aria-label', t.sendTo(name))
    },
  }
}

/**
 * sendOrChoose sends the chosen files and the message. Without any, it lets the user choose files.
 * @param {Receiver} receiver
 */
async function sendOrChoose(receiver) {
  await rereading
  if (!hasDraft()) return chooseFor(receiver)
  let text = $('send-text').value
  if (new Blob([text]).size > textMax) {
    await add(() => [{ path: t.textFile, file: new File([text], t.textFile) }])
    text = $('send-text').value = ''
    tell(t.textAsFile(t.textFile))
  }
  await send(receiver, listUnsent(), text)
}

/**
 * sendOnly sends these files without the other chosen ones or the message, which may be meant for somebody else.
 * @param {Receiver} receiver
 * @param {Function} dropped
 */
async function sendOnly(receiver, dropped) {
  go('send')
  const now = await things($('sending'), dropped)
  chosen.push(...now) // they stay chosen if sending fails
  await send(receiver, now, '')
}

/**
 * @param {Receiver} receiver
 * @param {any[]} now the chosen things to send
 * @param {string} text
 */
async function send({ to, byLink }, now, text) {
  if (!now.length && !text.trim()) return
  makeRoom()
  const stop = new AbortController()
  const row = working($('sending'), now.length ? title(now) : t.yourMessage, () => stop.abort())
  const mark = part => { // also show the progress on the pressed device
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
      row.fail(t.nothingSent(missing(failed)), failed, () => send({ to, byLink }, listUnsent().filter(thing => now.includes(thing)), text))
      return
    }
    const offered = await offer({ to, byLink }, now, text, row, stop.signal)
    chosen = chosen.filter(thing => !now.includes(thing))
    if ($('send-text').value === text) $('send-text').value = ''
    row.end()
    sentThings.set(offered.id, now)
    made(offered, byLink, now.map(describeThing))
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

function offer({ to, byLink }, things, text, row, signal) {
  const terms = $('send-terms')
  const paths = things.map(thing => thing.path ?? thing.root)
  return post('send', { ...(paths.length && { paths }), ...(text.trim() && { text }), detached: true,
    expire_s: Number(terms.expire.value) || (to ? toDevice : byCode),
    ...(to ? { to } : { receivers: Math.max(1, Math.round(terms.receivers.value)), link: byLink }) }, line => {
    if (line.event === 'progress') row.at(t.reading, line.done, line.total)
    if (line.event === 'warning') tell(said(line))
  }, signal)
}

const today = () => new Date(Date.now() - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 10)
