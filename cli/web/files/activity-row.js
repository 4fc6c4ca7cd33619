// One row of the saved list of transfers: two lines, which open on a click, and a menu. Its names and texts come from other peers.

import { describeFiles, findFolderID, isIncoming, isInPlace, makeIcon, makeMainAction, makeNote, makeOpener, makeRevealer } from './activity-files.js'
import { button, h, setChildren, setText } from './dom.js'
import { makeFold, makeRowIcon } from './fold.js'
import { makeName } from './folderview-icon.js'
import { describeGaps, makeGaps } from './gaps.js'
import { lastName } from './here.js'
import { locale, t } from './lang.js'
import { makeMenu } from './menu.js'
import { findSite, messageBox, messageCopier } from './message.js'
import { findSentFile, title } from './offers.js'
import { findOnward, makeOnward } from './onward.js'
import { chooseAgain, wasSentHere } from './send.js'
import { describePart, lacksFiles } from './tally.js'
import { among, dayAndClock, hasName, isInvitation, petnames, shortPeer, size, visible, whoOrAnother } from './text.js'

/** @import { Row } from './activity-files.js' */

/** @type {Set<string>} the rows that are open: received offers by the offer's ID, and others by their own */
const opened = new Set()

const shortMessageMax = 20 // characters that fit into the first line on a phone

/**
 * showMessage opens the row of a new message, unless its first line has all of it.
 * @type {(offer: {id: string, count: number, text: string}) => void}
 */
export function showMessage({ id, count, text }) {
  const isShort = text.length <= shortMessageMax && !/\n|:\/\//.test(text)
  if (!isInvitation(text) && (count || !isShort)) opened.add(id)
}

/** @type {(row: Row) => string} */
const messageOf = row => !isInvitation(row.text) && row.text || ''

/**
 * @param {Row} row
 * @param {() => Promise<void>} remove
 * @returns {{element: HTMLElement, update: (row: Row) => void}}
 */
export function makeRow(row, remove) {
  const key = row.action === 'receive' && row.offer || row.id
  const text = h('div', { class: 'text' })
  const acts = h('div', { class: 'acts' })
  const menu = makeMenu(nameRow(row), () => [
    ...[makeOpener(row), makeRevealer(row)].filter(action => action?.textContent !== main?.textContent),
    makeSender(row, nameRow(row)),
    button(t.removeFromList, t.onThing(t.removeFromList, nameRow(row)), remove),
  ])
  const name = h('bdi')
  const fold = makeFold(nameRow(row), [text, acts], isOpen => {
    if (isOpen) opened.add(key)
    else opened.delete(key)
    drawName()
  })
  let main, onward, drawn

  function drawName() {
    const showsLink = opened.has(key) && !row.items
    setText(name, showsLink && findSite(messageOf(row)) || nameRow(row)) // the whole address is right below
  }

  function draw() {
    const message = messageOf(row)
    const copier = message && messageCopier(message)
    main = row.items ? isIncoming(row) && makeMainAction(row) : copier
    onward = findOnward(row) && makeOnward(findOnward(row))
    fold.toggle.replaceChildren(row.items ? makeIcon(row, row.items[0]) : makeRowIcon('message'))
    text.replaceChildren(
      h('div', {}, h('h3', { class: 'title', tabindex: -1 }, row.items ? makeName(nameRow(row)) : name), ' ', h('span', { class: 'meta' }, describeAmount(row))),
      h('div', { class: 'outcome' }, h('p', { class: 'result ' + chooseLook(row) }, describeResult(row)), ' ', h('span', { class: 'meta hour' }, formatHour(row.time))))
    setChildren(acts, main, menu)
    setChildren(fold.body, message && messageBox(message), row.items && copier && h('p', { class: 'row' }, copier), ...makeGaps(row.gaps), ...describeFiles(row),
      makeNote(joinFacts(dayAndClock(row.time), describeAddress(row))), onward?.element)
  }

  return {
    element: h('li', { class: 'past' }, fold.head, fold.body),
    update(now) {
      row = now
      const first = row.items?.[0]
      const facts = JSON.stringify([row, describeResult(row), first && findFolderID(first), !!findSentFile(row.offer, first?.name), findOnward(row)?.id])
      if (facts !== drawn) draw()
      drawn = facts
      onward?.update()
      drawName()
      fold.setOpen(opened.has(key))
    },
  }
}

/** @type {(row: Row) => string} nameRow calls a single received file by the name that it has here. */
function nameRow(row) {
  const saved = isIncoming(row) && row.count === 1 && row.items?.[0].path
  return saved ? visible(lastName(saved)) : title(row) || t.unknown
}

/** @type {(time: string) => string} */
const formatHour = time => new Date(time).toLocaleTimeString(locale, { hour: '2-digit', minute: '2-digit' })

/** @type {(row: Row) => boolean} The status says so before the name, because a long name would push it out of the row. */
const mayPoseAsContact = row => row.action === 'receive' && !!row.alias && !row.petname && petnames().length > 0

/** @type {(row: Row) => string} */
function chooseLook(row) {
  if (row.gaps) return 'warn'
  if (describePart(row)) return lacksFiles(row) ? 'warn' : 'good'
  if (row.outcome === 'done') return 'good'
  return row.outcome === 'left' || row.action === 'upload' ? '' : 'warn'
}

/**
 * makeSender returns the button that chooses the files and the message of a row, so that the next click sends them.
 * @type {(row: Row, name: string) => HTMLElement | undefined}
 */
function makeSender(row, name) {
  const { action, offer, count, items = [] } = row
  const text = messageOf(row)
  const files = items.length === count ? items : undefined
  const canPassOn = isIncoming(row) && files?.length && files.every(isInPlace)
  if (canPassOn) return button(t.sendDots, t.onThing(t.sendDots, name), () => chooseAgain({ files }))
  const canRepeat = (count || text) && (files || wasSentHere(offer))
  if (action === 'send' && canRepeat) return button(t.sendAgain, t.onThing(t.sendAgain, name), () => chooseAgain({ offer, files, text }))
}

/** @type {(...facts: (string | false | undefined)[]) => string} */
export const joinFacts = (...facts) => facts.filter(Boolean).join(' · ')

/** @type {(row: Row) => string} nameOtherSide returns an empty text if the other side is unknown. */
function nameOtherSide(row) {
  if (row.here) return t.thisComputer
  if (row.browser) return t.aBrowser
  if (row.petname || row.mirror) return among(row.petname || row.mirror)
  if (row.peer) return whoOrAnother(row.peer)
  return row.alias ? `${among(row.alias)} (${t.nameNotVerified})` : ''
}

/** @type {(row: Row) => string} describeAddress identifies the other side if it has no name. */
export function describeAddress({ browser, peer }) {
  if (browser) return t.browserAddress(visible(browser))
  return peer && !hasName(peer) ? t.deviceCalled(shortPeer(peer)) : ''
}

/** @type {(row: Row) => string} */
export function describeResult(row) {
  const who = row.others ? t.andMore(nameOtherSide(row), row.others) : nameOtherSide(row)
  if (row.action === 'upload' && row.outcome === 'done') return t.reportsAll(who)
  if (row.from_others) return t.reportsFromOthers(who, size(row.from_others))
  if (row.outcome === 'unconfirmed' && row.action === 'send') return t.arrivalUnknown(who)
  if (row.outcome === 'unconfirmed' && row.items?.[0].kind === 'dir') return t.filesUploadedTo(who) // perhaps one file many times
  if (row.action === 'upload') return (row.outcome === 'partial' ? t.partlyUploadedTo : t.uploadedTo)(who)
  const namesGaps = row.gaps && (row.outcome === 'done' || row.gaps.missing || row.gaps.unknown)
  if (namesGaps) return describeGaps(row.gaps)[0]
  const part = describePart(row)
  const from = mayPoseAsContact(row) ? t.fromNonContact : t.fromAddress
  const reason = t.activityReasons[row.reason] ?? row.cause
  if (row.outcome === 'left') return joinFacts(part, t.leftAt(who))
  if (part) return joinFacts(who ? part + ' ' + (row.action === 'send' ? t.to : from)(who) : part, reason)
  if (row.outcome !== 'done') {
    return joinFacts(t.activityOutcomes[row.outcome], row.action === 'send' ? t.offeredTo(who) : who && from(who), reason)
  }
  if (row.action === 'send') return who ? t.deliveredTo(who) : t.delivered
  return mayPoseAsContact(row) ? t.receivedFromNonContact(who) : t.receivedFrom(who)
}

/** @type {(row: Row) => string} The bytes of an upload can exceed the size, because a player reads parts twice. */
export function describeAmount({ action, outcome, bytes = 0, size: total, picked }) {
  if (picked && action === 'send') return t.ofTotal(size(picked.size), size(total))
  if (action === 'upload' && outcome !== 'done' && bytes < total) return t.ofTotal(size(bytes), size(total))
  return total ? size(total) : ''
}
