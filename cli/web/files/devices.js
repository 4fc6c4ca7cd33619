// Knows the devices that the user can choose from: the contacts, and the neighbors on the local network.

import { lang } from './lang.js'
import { accepted, isBlocked, petname, petnames, setAlias, visible, who } from './text.js'

const nearby = new Map()
const order = new Intl.Collator(lang)

const reported = new Set() // neighbors that were in an event since the page has connected
let expected = Infinity

export function clearNeighbors() {
  nearby.clear()
  reported.clear()
  expected = Infinity
}

/** @param {number} count of the neighbors whose events are on their way */
export function expectNeighbors(count) { expected = Math.min(expected, count) }

/** @type {() => boolean} Until then, the page must not say that a device is missing. */
export const areNeighborsKnown = () => reported.size >= expected

export function updateNeighbor(n) {
  if (n.state === 'left') nearby.delete(n.peer)
  else nearby.set(n.peer, n)
  reported.add(n.peer)
  setAlias(n.peer, visible(n.name))
}

// devices returns the contacts and the neighbors, without blocked ones. Contacts come first, and
// among them those nearby.
export function devices() {
  const ids = new Set([...petnames().map(([peer]) => peer), ...accepted.keys(), ...nearby.keys()])
  return [...ids].filter(peer => !isBlocked(peer))
    .map(peer => ({ peer, neighbor: nearby.get(peer), contact: petname(peer) !== undefined, name: petname(peer) ?? nearby.get(peer)?.name ?? who(peer) }))
    .sort((a, b) => +b.contact - +a.contact || +!a.neighbor - +!b.neighbor || order.compare(a.name, b.name) || (a.peer < b.peer ? -1 : 1))
}
