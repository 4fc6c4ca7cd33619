// One row of the saved list of transfers. Its names and texts come from other peers.

import { remove } from './api.js'
import { $, button, h, pages, remover } from './dom.js'
import { here, lastName, opener, pathIn, revealer } from './here.js'
import { locale, t } from './lang.js'
import * as library from './library.js'
import { messageBox, messageCopier } from './message.js'
import { describePick, title } from './offers.js'
import { findOnward, makeOnward } from './onward.js'
import { thumbnail } from './pictures.js'
import { chooseAgain, wasSentHere } from './send.js'
import { isInPlace, makeStrip } from './strip.js'
import { among, isInvitation, petnames, size, visible, who } from './text.js'

/**
 * These types are ActivityItem and Activity in openapi.json.
 * @typedef {{name: string, kind: 'file' | 'dir', path?: string, gone?: boolean, changed?: boolean, target?: string}} Item
 * @typedef {{id: string, time: string, action: string, outcome: string, reason?: string, cause?: string, offer?: string,
 *   peer?: string, petname?: string, alias?: string, browser?: string, mirror?: string, group?: string, others?: number, here?: boolean,
 *   items?: Item[], count: number, size: number, bytes?: number, text?: string, picked?: {count: number, of?: number, size: number},
 *   changes?: {added: number, changed: number, deleted: number, renamed: number, paths?: string[]}}} Row
 */

/** @type {(row: Row) => string} A row is drawn again when its key changes. */
export const rowKey = row => JSON.stringify([row, here.folder, nameOtherSide(row), row.items?.map(findFolderID), findOnward(row)?.id])

/**
 * @param {Row} row
 * @param {() => Promise<void>} remove
 * @returns {{element: HTMLElement, update?: () => void}}
 */
export function makeRow(row, remove) {
  const only = row.items?.length === 1 && row.items[0]
  const name = title(row, t.messageTitle) || t.unknown
  const text = !isInvitation(row.text) && row.text
  const isFine = ['done', 'left'].includes(row.outcome) || row.action === 'upload'
  const time = new Date(row.time).toLocaleTimeString(locale, { hour: '2-digit', minute: '2-digit' }).replace(' ', '\u00a0')
  const mayPoseAsContact = row.action === 'receive' && row.alias && !row.petname && petnames().length > 0
  const onward = findOnward(row) && makeOnward(findOnward(row))
  const element = h('li', { class: 'past' },
    h('div', { class: 'item' }, text && messageBox(text), row.items?.[0] && makeIcon(row.items[0]),
      h('div', { class: 'text' },
        h('h3', { class: text && !row.items ? 'title unseen' : 'title', tabindex: -1, title: only?.path }, h('bdi', {}, name)),
        h('p', { class: row.outcome === 'done' ? 'result good' : isFine ? 'result' : 'result warn' }, describeResult(row)), ' ',
        h('p', { class: 'meta' }, joinFacts(mayPoseAsContact && t.notAContact, time, describeAmount(row), only && describePlace(only, row))),
        row.action === 'sync' && h('p', { class: 'meta' }, h('a', { href: '#synced' }, t.history))),
      h('div', { class: 'acts' }, only ? makeButtons(only) : [], text && messageCopier(text), makeSender(row, text || '', name))),
    row.items?.length > 1 && (makeStrip(title(row), row.items, row.count) ?? makeItemList(row)),
    onward?.element, remover(name, remove))
  return { element, update: onward?.update }
}

/**
 * makeSender returns the button that chooses the files and the message of a row, so that the next click sends them.
 * @type {(row: Row, text: string, name: string) => HTMLElement | undefined}
 */
function makeSender({ action, offer, count, items = [] }, text, name) {
  const files = items.length === count ? items : undefined
  const canPassOn = ['receive', 'download'].includes(action) && files?.length && files.every(isInPlace)
  if (action === 'send' ? !count && !text || !files && !wasSentHere(offer) : !canPassOn) return
  const label = canPassOn ? t.sendDots : t.sendAgain
  return Object.assign(button(label, t.onThing(label, name), () => chooseAgain(canPassOn ? { files } : { offer, files, text })), { className: 'plain' })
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
      h('p', { class: 'meta' }, describePlace(item, row) || !item.path && row.action === 'receive' && t.activityOutcomes.failed)), h('div', { class: 'acts' }, makeButtons(item))) }), '', drawItems, 3)
  drawItems()
  return box
}

/**
 * findFolderID returns the content ID of a folder that is shared.
 * @type {(item: Item) => string | undefined}
 */
const findFolderID = item => item.kind === 'dir' ? library.at(item.path)?.id : undefined

/**
 * @param {Item} item
 * @returns {HTMLElement[]}
 */
function makeButtons(item) {
  if (!item.path || item.gone) return []
  const id = findFolderID(item)
  const name = visible(item.name)
  return [!item.changed && opener({ ...item, id }, name), revealer(() => item.path, name)]
}

/**
 * describePlace says nothing about a file that is where the user expects it.
 * @param {Item} item
 * @param {Row} row
 * @returns {string}
 */
function describePlace({ name, path, gone, changed, target }, { action }) {
  const isUsual = place => place === pathIn(here.folder, name)
  if (!path) return target && !isUsual(target) ? t.meantForPath(among(target)) : ''
  if (gone) return t.noLongerAt(among(path))
  if (changed) return t.replacedAt(among(path))
  if (isUsual(path) || !['receive', 'download'].includes(action)) return ''
  return t.savedAs(among(path === pathIn(here.folder, lastName(path)) ? lastName(path) : path))
}

/**
 * nameOtherSide returns an empty text if the other side is unknown.
 * @param {Row} row
 * @returns {string}
 */
function nameOtherSide(row) {
  if (row.here) return t.thisComputer
  if (row.browser) return t.browserAt(visible(row.browser))
  const known = row.petname || row.mirror || row.group || row.action === 'sync' && row.alias
  if (known) return among(known)
  if (row.peer) return who(row.peer)
  return row.alias ? `${among(row.alias)} (${t.nameNotVerified})` : ''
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
  if (row.picked) return describePick(who, row.picked)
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
