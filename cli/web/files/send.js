// Sends files or a text to one person: to a device, by a link or by a code. Existing offers are in
// offers.js.

import { post } from './api.js'
import { browse } from './browse.js'
import { devices } from './devices.js'
import { $, act, button, h, keyed, pages, setText, tell } from './dom.js'
import { chooser, copyIn, missing, things, title, working } from './files.js'
import { lastName } from './here.js'
import { t } from './lang.js'
import { makeRoom } from './now.js'
import { made } from './offers.js'
import { go } from './places.js'
import { size, visible, who } from './text.js'
import { said } from './words.js'

let chosen = [] // things from files.js, or {path, name} for files on this computer
let number = 0
let receiver = '' // the device that the user has chosen before the files
const progress = new Map() // progress of preparing files, from 0 to 1, by device

export function start() {
  chooser('send', add, async () => {
    const thing = await browse(t.chooseToSend, { files: true })
    if (thing) put([thing])
  })
  $('send-terms').addEventListener('submit', event => event.preventDefault())
  $('send-code').addEventListener('click', act(() => send('')))
  $('send-link').addEventListener('click', act(() => send('', true)))
  $('send-to').addEventListener('click', act(() => send(receiver)))
  $('send-other').addEventListener('click', () => {
    setReceiver('')
    $('receivers').querySelector('button').focus()
  })
}

// sendTo opens the first page with a device as the receiver.
export function sendTo(peer) {
  go('send')
  makeRoom()
  setReceiver(peer)
  $('choose-send-files').focus()
}

function setReceiver(peer) {
  receiver = peer
  $('one-device').hidden = !peer
  $('receivers').hidden = !!peer
  setText($('send-to'), peer && t.sendTo(who(peer)))
}

/**
 * preselect shows the first page with files of this computer as chosen. It sends nothing.
 * @param {string[]} paths
 */
export function preselect(paths) {
  go('send')
  put(paths.filter(path => !chosen.some(thing => thing.path === path)).map(path => ({ path, name: lastName(path) })))
}

// add adds files that were dropped or chosen.
export const add = async dropped => put(await things($('sending'), dropped))

function put(more) {
  chosen.push(...more.map(thing => ({ ...thing, key: ++number })))
  draw()
  $(receiver ? 'one-device' : 'receivers').scrollIntoView({ block: 'nearest' }) // the next step
}

// draw lists the files to send. Files that are being prepared have a progress row instead.
function draw() {
  $('choose-send-files').classList.toggle('main', !chosen.length)
  keyed($('chosen'), chosen.filter(thing => !thing.sending), thing => thing.key, thing => {
    const remove = button(t.remove, t.doNotSend(visible(thing.name)), async () => {
      chosen = chosen.filter(other => other !== thing)
      draw()
    })
    remove.className = 'plain'
    return { element: h('li', { class: 'item' }, h('div', { class: 'text' }, h('bdi', { class: 'title' }, visible(thing.name)), ' ',
      h('span', { class: 'meta' }, thing.path ? visible(thing.path) : size(thing.size))), h('div', { class: 'acts' }, remove)) }
  })
}

// drawDevices lists the possible receivers.
export function drawDevices() {
  if (!$('send').hidden) pages($('devices'), devices(), device => device.peer, makeDevice, '', drawDevices, 6)
}

function makeDevice({ peer }) {
  const name = h('bdi')
  const meta = h('span', { class: 'meta' })
  const bar = h('progress', { max: 1 })
  const tile = button('', '', () => send(peer))
  tile.append(h('strong', {}, name), ' ', meta, bar)
  return {
    element: h('li', {}, tile),
    update(device) {
      const part = progress.get(peer)
      const state = device.neighbor ? t.isNearby : t.isAway
      setText(name, device.name ? who(peer) : t.nameless)
      setText(meta, part !== undefined ? t.preparing(Math.floor(100 * part)) : state)
      tile.setAttribute('aria-label', t.sendTo(name.textContent) + ', ' + state)
      bar.hidden = part === undefined
      bar.value = part ?? 0
      bar.setAttribute('aria-label', t.sendTo(name.textContent))
    },
  }
}

// send sends the chosen files and the message to a device. If to is empty, it creates a code and a
// link, and shows the link if byLink is true.
async function send(to, byLink) {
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
  makeRoom()
  const stop = new AbortController()
  const row = working($('sending'), now.length ? title(now) : t.yourMessage, () => stop.abort())
  const mark = part => { // also show the progress on the pressed tile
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
      row.fail(t.nothingSent(missing(failed)), failed, () => send(to, byLink))
      return
    }
    const offered = await offer(to, now, text, row, stop.signal)
    chosen = chosen.filter(thing => !now.includes(thing))
    if ($('send-text').value === text) $('send-text').value = ''
    if (receiver === to) setReceiver('')
    row.end()
    made(offered, byLink)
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

const today = () => new Date(Date.now() - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 10)
