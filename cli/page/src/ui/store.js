// What the page remembers in this browser. Where browsers allow no storage, it remembers
// until it is closed.

import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js'
import { aliasMax } from '../files/offer.js'

const memory = new Map()

function read (key) {
  try {
    return JSON.parse(localStorage.getItem(key)) ?? memory.get(key)
  } catch {
    return memory.get(key)
  }
}

function write (key, value) {
  memory.set(key, value)
  try {
    localStorage.setItem(key, JSON.stringify(value))
  } catch {} // no storage, or it is full
}

const toText = bytes => btoa(String.fromCharCode(...bytes))
const toBytes = text => Uint8Array.from(atob(text), c => c.charCodeAt(0))

const week = 7 * 86400_000

const recentLinks = now => Object.fromEntries(Object.entries(read('p2pshare.links') ?? {}).filter(([, entry]) => now - entry.at < week))

/** Deletes keys that were not used for a week. Call it whenever the page starts. */
export const tidyLinks = (now = Date.now()) => write('p2pshare.links', recentLinks(now))

/**
 * Returns the secret key for a link. make() creates one when the link is opened for the first time.
 * With the same key, the page is the same receiver after a reload. Links are stored as hashes, because others may
 * use this browser.
 */
export function secretFor (link, make, now = Date.now()) {
  const all = recentLinks(now)
  const key = bytesToHex(sha256(utf8ToBytes(link)))
  const secret = all[key] ? toBytes(all[key].secret) : make()
  all[key] = { secret: toText(secret), at: now }
  write('p2pshare.links', all)
  return secret
}

/**
 * Keeps the message of a link until this tab is closed. Showing it uses up the link, so a reload would lose it.
 * @type {(link: string, offer: object) => void}
 */
export function keepMessage (link, offer) {
  try {
    sessionStorage.setItem(link, JSON.stringify(offer))
  } catch {} // no storage, or it is full
}

/** @type {(link: string) => object | null | undefined} */
export function findMessage (link) {
  try {
    return JSON.parse(sessionStorage.getItem(link))
  } catch {} // no storage
}

/** Returns the remembered computers: { id, name, link, secret }. */
export const computers = () => (read('p2pshare.computers') ?? []).map(c => ({ ...c, secret: toBytes(c.secret) }))

export function remember ({ id, name, link, secret }) {
  write('p2pshare.computers', [...(read('p2pshare.computers') ?? []).filter(c => c.id !== id), { id, name, link, secret: toText(secret) }])
}

export const forget = id => write('p2pshare.computers', (read('p2pshare.computers') ?? []).filter(c => c.id !== id))

const systems = ['Android', 'iPhone', 'iPad', 'Windows', 'Mac', 'CrOS', 'Linux'] // phones first, because they also name Linux or Mac

/** Returns a name for this device, which the other side shows. Other peers refuse a longer one. */
export function deviceName () {
  const system = systems.find(name => navigator.userAgent.includes(name))
  const name = utf8ToBytes(ownName() || [system, 'browser'].filter(Boolean).join(' '))
  return new TextDecoder().decode(name.subarray(0, aliasMax), { stream: true }) // without a part of a character
}

export const ownName = () => read('p2pshare.name') ?? ''
export const setOwnName = name => write('p2pshare.name', name)
