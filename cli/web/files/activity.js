// The saved list of what was sent, received, uploaded and synced, by day. Its names and texts come from other peers.

import { all, remove } from './api.js'
import { $, act, alarm, ask, h, keyed, pages, setText, soon, tell } from './dom.js'
import { opener, revealer } from './here.js'
import { messageBox } from './inbox.js'
import { locale, t } from './lang.js'
import * as library from './library.js'
import { title } from './offers.js'
import { thumbnail } from './pictures.js'
import { isShown } from './places.js'
import { isInPlace, makeStrip } from './strip.js'
import { among, isInvitation, shortPeer, size, visible } from './text.js'

/**
 * These types are ActivityItem and Activity in openapi.json.
 * @typedef {{name: string, kind: 'file' | 'dir', path?: string, gone?: boolean, changed?: boolean, target?: string}} Item
 * @typedef {{id: string, time: string, action: string, outcome: string, reason?: string, cause?: string,
 *   peer?: string, petname?: string, alias?: string, browser?: string, mirror?: string, group?: string, others?: number, here?: boolean,
 *   items?: Item[], count: number, size: number, bytes?: number, text?: string, picked?: {count: number, size: number},
 *   changes?: {added: number, changed: number, deleted: number, renamed: number, paths?: string[]}}} Row
 */

const step = 20
let shownMax = step
/** @type {Row[]} */
let rows = [] // newest first; one more than is shown, if there are more
let requests = 0

/** @returns {void} */
export function start() {
  library.follow('send', draw)
  setInterval(draw, 60000) // today becomes yesterday
  $('activity-more').addEventListener('click', act(async () => {
    const first = shownMax
    shownMax += 5 * step
    await load()
    $('activity').querySelectorAll('h4')[first]?.focus()
  }))
  $('activity-clear').addEventListener('click', act(async () => {
    if (!await ask(t.clearActivityAsk, t.clearActivityMeans, t.clearActivityYes, () => remove('activity'))) return
    await load()
    $('send-h').focus()
    tell(t.activityCleared)
  }))
}

/** @returns {Promise<void>} */
export async function load() {
  const mine = ++requests
  const loaded = await all('activity', { limit: shownMax + 1 })
  if (mine !== requests) return
  rows = loaded
  draw()
}

/**
 * reload loads the list after a moment, if it is visible.
 * @type {() => void}
 */
const reload = soon(() => {
  if (isShown('send')) load().catch(error => { if ($('line').classList.contains('on')) alarm(error) }) // a stopped peer has its own notice
}, 500)

/**
 * @param {{off?: boolean}} now the event "activity"
 * @returns {void}
 */
export function update(now) {
  $('activity-off').hidden = !now.off
  reload()
}

/** @returns {void} */
function draw() {
  /** @type {Map<string, Row[]>} */
  const days = new Map()
  for (const row of rows.slice(0, shownMax)) {
    const day = new Date(row.time).toDateString()
    days.set(day, [...days.get(day) ?? [], row])
  }
  keyed($('activity-days'), [...days], ([day]) => day, makeDay)
  $('activity').hidden = !rows.length && $('activity-off').hidden
  $('activity-clear').hidden = !rows.length
  $('activity-more').hidden = rows.length <= shownMax
}

/** @returns {{element: HTMLElement, update: (day: [string, Row[]]) => void}} */
function makeDay() {
  const heading = h('h3', { class: 'part' })
  const list = h('ul', { class: 'card rows' })
  return {
    element: h('div', {}, heading, list),
    update([, ofDay]) {
      setText(heading, nameDay(new Date(ofDay[0].time)))
      list.setAttribute('aria-label', t.onThing(t.activity, heading.textContent))
      keyed(list, ofDay, row => JSON.stringify([row, row.items?.map(findFolderID)]), makeRow)
    },
  }
}

/**
 * @param {Date} day
 * @returns {string}
 */
function nameDay(day) {
  const now = new Date()
  const year = day.getFullYear() === now.getFullYear() ? undefined : 'numeric'
  if (day.toDateString() === now.toDateString()) return t.today
  now.setDate(now.getDate() - 1)
  return day.toDateString() === now.toDateString() ? t.yesterday : day.toLocaleDateString(locale, { weekday: 'long', day: 'numeric', month: 'long', year })
}

/**
 * @param {Row} row
 * @returns {{element: HTMLElement}}
 */
function makeRow(row) {
  const only = row.items?.length === 1 && row.items[0]
  const isFine = ['done', 'left'].includes(row.outcome) || row.action === 'upload'
  const time = new Date(row.time).toLocaleTimeString(locale, { hour: '2-digit', minute: '2-digit' })
  return { element: h('li', {}, h('div', { class: 'item' }, row.items?.[0] && makeIcon(row.items[0]),
    h('div', { class: 'text' },
      h('h4', { class: 'title', tabindex: -1 }, h('bdi', {}, title(row, t.messageTitle) || t.unknown)),
      h('p', { class: row.outcome === 'done' ? 'result good' : isFine ? 'result' : 'result warn' }, describeResult(row)),
      h('p', { class: 'meta' }, joinFacts(time, describeAmount(row), only && describePlace(only))),
      row.action === 'sync' && h('p', { class: 'meta' }, h('a', { href: '#synced' }, t.history))),
    only && makeButtons(only)),
  row.items?.length > 1 && (makeStrip(title(row), row.items, row.count) ?? makeItemList(row)),
  row.text && !isInvitation(row.text) && messageBox(row.text)) }
}

/** @type {(item: Item) => HTMLElement} */
const makeIcon = item => thumbnail(isInPlace(item) ? item : { name: item.name, kind: item.kind })

/** @type {(...facts: (string | false | undefined)[]) => string} */
const joinFacts = (...facts) => facts.filter(Boolean).join(' · ')

/**
 * @param {Row} row
 * @returns {HTMLElement}
 */
function makeItemList(row) {
  const list = h('ul', { class: 'inner', 'aria-label': title(row) })
  const box = h('div', {}, list)
  const drawItems = () => pages(list, row.items, item => item, item => ({ element: h('li', { class: 'item' }, makeIcon(item),
    h('div', { class: 'text' }, h('bdi', {}, visible(item.name)),
      h('p', { class: 'meta' }, describePlace(item) || row.action === 'receive' && t.activityOutcomes.failed)), makeButtons(item)) }), '', drawItems, 3)
  drawItems()
  return box
}

/**
 * findFolderID returns the content ID of a folder, without which a browser can't open it.
 * @type {(item: Item) => string | undefined}
 */
const findFolderID = item => item.kind === 'dir' ? library.at(item.path)?.id : undefined

/**
 * @param {Item} item
 * @returns {HTMLElement | undefined}
 */
function makeButtons(item) {
  if (!item.path || item.gone) return
  const id = findFolderID(item)
  const name = visible(item.name)
  return h('div', { class: 'acts' }, !item.changed && (item.kind !== 'dir' || id) && opener({ ...item, id }, name), revealer(() => item.path, name))
}

/**
 * @param {Item} item
 * @returns {string}
 */
function describePlace({ path, gone, changed, target }) {
  if (!path) return target ? t.meantForPath(among(target)) : ''
  if (gone) return t.noLongerAt(among(path))
  return changed ? t.replacedAt(among(path)) : among(path)
}

/**
 * nameOtherSide returns an empty text if the other side is unknown. It marks an alias, so that a stranger can't pose as a contact.
 * @param {Row} row
 * @returns {string}
 */
function nameOtherSide(row) {
  if (row.here) return t.thisComputer
  if (row.browser) return t.browserAt(visible(row.browser))
  const known = row.petname || row.mirror || row.group || row.action === 'sync' && row.alias
  if (known) return among(known)
  return row.alias ? `${among(row.alias)} (${shortPeer(row.peer) || t.nameNotVerified})` : shortPeer(row.peer)
}

/**
 * @param {Row} row
 * @returns {string}
 */
function describeResult(row) {
  const who = row.others ? t.andMore(nameOtherSide(row), row.others) : nameOtherSide(row)
  if (row.outcome === 'unconfirmed' && row.items?.[0].kind === 'dir') return t.filesUploadedTo(who) // perhaps one file many times
  if (row.action === 'upload') return (row.outcome === 'partial' ? t.partlyUploadedTo : t.uploadedTo)(who)
  if (row.outcome === 'left') return t.leftAt(who)
  if (row.outcome !== 'done') {
    return joinFacts(t.activityOutcomes[row.outcome], row.action === 'send' ? t.offeredTo(who) : who && t.fromAddress(who),
      t.activityReasons[row.reason] ?? row.cause)
  }
  if (row.picked) return t.pickedBy(who, row.picked.count)
  if (row.action === 'send') return who ? t.deliveredTo(who) : t.delivered
  return ({ follow: t.updatedFrom, sync: t.changedOn }[row.action] ?? t.receivedFrom)(who)
}

/**
 * @param {Row} row
 * @returns {string}
 */
function describeAmount({ action, outcome, bytes, size: total, changes, picked }) {
  if (picked) return t.ofTotal(size(picked.size), size(total))
  if (action === 'upload') return outcome === 'partial' ? t.ofTotal(size(bytes), size(total)) : size(bytes)
  if (!changes) return total ? size(total) : ''
  const counts = Object.entries({ added: t.activityAdded, changed: t.activityChanged, deleted: t.activityDeleted, renamed: t.activityRenamed })
    .filter(([kind]) => changes[kind]).map(([kind, text]) => text(changes[kind]))
  return joinFacts(counts.join(', '), changes.paths && t.activitySuchAs(changes.paths.map(among).join(', ')))
}
