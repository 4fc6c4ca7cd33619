// Formats sizes, times and names of peers.

import { lang, locale, t } from './lang.js'
import { readClock } from './ticking.js'
import { among, visible, visibleText } from './visible.js'

export { among, visible, visibleText }

const digits = [0, 1].map(n => new Intl.NumberFormat(lang, { minimumFractionDigits: n, maximumFractionDigits: n, useGrouping: false }))

/** @type {(bytes: number) => string} size has the units and the digits that the commands print. */
export function size(bytes) {
  let unit = 0
  for (; bytes >= 1023.5 && unit < t.byteUnits.length - 1; unit++) bytes /= 1024
  return digits[unit && bytes < 9.95 ? 1 : 0].format(bytes) + ' ' + t.byteUnits[unit]
}

export const rate = bytes => size(bytes) + '/s'

export function span(seconds) {
  if (seconds < 1) return t.lessThanASecond
  if (seconds < 90) return t.seconds(Math.round(seconds))
  if (seconds < 5400) return t.minutes(Math.round(seconds / 60))
  if (seconds < 172800) return t.hours(Math.round(seconds / 3600))
  return t.days(Math.round(seconds / 86400))
}

export function ago(time) {
  const seconds = (readClock() - new Date(time).getTime()) / 1000
  return seconds < 10 ? t.justNow : t.ago(span(seconds))
}

export const until = time => t.left(span(Math.max(0, (new Date(time).getTime() - readClock()) / 1000)))

// clock formats a time, with the day unless it is today.
export function clock(time) {
  const at = new Date(time)
  const today = at.toDateString() === new Date().toDateString()
  return at.toLocaleString(locale, { ...(!today && { month: 'short', day: 'numeric' }), hour: '2-digit', minute: '2-digit' })
}

/** @type {(time: string) => string} */
export const exactClock = time => new Date(time).toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'medium' })

/** @type {(time: string) => string} dayAndClock names the weekday, because people look for "last Tuesday's". */
export const dayAndClock = time => new Date(time).toLocaleString(locale,
  { weekday: 'short', year: 'numeric', month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit' })

// shortPeer returns the same short ID as the commands print.
export const shortPeer = id => id ? id.slice(0, 12) + '…' : ''

/** @type {(text?: string) => boolean} */
export const isInvitation = text => /^p2pshare-invite-[\w=.-]+$/.test(text ?? '')

const book = new Map()
const blocked = new Set()
/** @type {Map<string, 'chosen' | 'setting'>} the devices that are accepted without asking, with the reason */
export const accepted = new Map()
export function setPetnames(entries) {
  book.clear()
  blocked.clear()
  accepted.clear()
  for (const e of entries) {
    if (e.kind === 'petname') book.set(e.peer, e.petname)
    if (e.kind === 'block' && e.peer) blocked.add(e.peer)
    if (e.accept) accepted.set(e.peer, e.accept)
    if (e.kind === 'device' && e.label) rememberAlias(e.peer, visible(e.label))
  }
}
export const isBlocked = id => blocked.has(id)
// petnames returns the names of all contacts, by peer.
export const petnames = () => [...book]
const aliases = new Map()
export const setAlias = (id, name) => aliases.set(id, name)

/** @type {(id: string, name: string) => void} rememberAlias keeps a name that is known already, because it is newer. */
const rememberAlias = (id, name) => { setAlias(id, aliases.get(id) ?? name) }

/** @type {(rows: {peer?: string, alias?: string}[]) => void} */
export function rememberAliases(rows) {
  for (const { peer, alias } of rows) if (peer && alias) rememberAlias(peer, visible(alias))
}

/** @type {(id: string) => boolean} */
export const hasName = id => !!(book.get(id) ?? aliases.get(id))

/** @type {(id: string) => string} whoOrAnother is like who, but shows no ID for a device without a name. */
export const whoOrAnother = id => hasName(id) ? who(id) : t.anotherDevice

const usualBrowserName = /^((Android|iPhone|iPad|Windows|Mac|CrOS|Linux) )?browser$/ // see deviceName in cli/page

// who returns the name of a device: that of the contact, otherwise its own alias. If another device has a similar name,
// the ID is added. Browsers need none among each other, because they show no ID to compare it with.
export function who(id) {
  const name = book.get(id) ?? aliases.get(id)
  if (!name) return shortPeer(id)
  const alike = [...book, ...usualBrowserName.test(name) ? [] : aliases].filter(([other, theirs]) => other !== id && plainly(theirs) === plainly(name))
  if (!alike.length || book.has(id)) return among(name)
  const isImitated = alike.some(([other]) => shortPeer(other) === shortPeer(id))
  return among(name) + ' ' + (isImitated ? id : shortPeer(id))
}

/** @type {(ids: string[]) => string} */
export const whoAll = ids => new Intl.ListFormat(lang).format(ids.map(who))

const plainly = name => name.normalize('NFKC').replace(/\s+/g, '').toLowerCase()

export const petname = id => book.get(id)
