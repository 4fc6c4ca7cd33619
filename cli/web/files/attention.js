// Waiting offers and questions are shown in the title and icon of the tab, and in a notification if the
// user allowed that, so that the user notices them from other tabs.

import { t } from './lang.js'

let section = '' // heading of the current section
const waiting = new Map() // lists of {id, text}, newest last, by their source
const notified = new Set()

let byDaemon = false
let drawOffer = () => {}

const allowed = () => byDaemon ? 'denied' : globalThis.Notification?.permission // undefined if the browser supports no notifications here

/**
 * leaveToDaemon sets whether the daemon shows the notifications, so that none appears twice.
 * @param {boolean} notifies
 */
export function leaveToDaemon(notifies) {
  byDaemon = notifies
  drawOffer()
}

// show sets the heading of the current section.
export function show(heading) {
  section = heading
  draw()
}

// ask sets the offers or questions of one source that wait for an answer.
export function ask(source, now) {
  for (const { id } of waiting.get(source) ?? []) if (!now.some(other => other.id === id)) notified.delete(id) // a folder may ask again
  waiting.set(source, now)
  draw()
  for (const { id, text } of now) if (!notified.has(id)) notify(id, text)
}

function draw() {
  const all = [...waiting.values()].flat()
  const newest = all.at(-1)
  document.title = newest ? '(' + all.length + ') ' + newest.text : section + ' · p2pshare'
  document.querySelector('link[rel=icon]').setAttribute('href', newest ? '/ui/icon-new.svg' : '/ui/icon.svg')
}

function notify(id, text) {
  notified.add(id)
  if (!document.hidden || allowed() !== 'granted') return
  try {
    const shown = new Notification('p2pshare', { body: text, tag: id, icon: '/ui/icon-new.svg' })
    shown.onclick = () => {
      focus()
      shown.close()
    }
  } catch { /* phones show notifications only for installed pages */ }
}

// offer turns a button into one that asks for permission to show notifications. It is
// visible only while the user has neither allowed nor refused them.
export function offer(button) {
  button.textContent = t.notifyMe
  drawOffer = () => { button.hidden = allowed() !== 'default' }
  button.addEventListener('click', () => Notification.requestPermission().then(drawOffer))
  drawOffer()
}
