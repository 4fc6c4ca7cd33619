// Offers that were sent from this device, and their state.

import { post, remove } from './api.js'
import { $, button, copier, h, pages, remover, setText, showRemover, tell } from './dom.js'
import { makeCodeFold, makeFold, makeRowIcon } from './fold.js'
import { codeReach } from './internet.js'
import { t } from './lang.js'
import { anyBrowser, field } from './links.js'
import { runningList, subjectOf } from './now.js'
import { thumbnail } from './pictures.js'
import { isShown } from './places.js'
import { makeQRButton } from './qr.js'
import { describePart, lacksFiles } from './tally.js'
import { isInvitation, rate, setAlias, size, span, visible, who, whoOrAnother } from './text.js'
import { describeUses, hasNoLimit, makeLimitLifter } from './uses.js'
import { said } from './words.js'

let offers = [] // newest first
let told // whether the list was received before
const states = new Map() // last known state of each receiver, by offer and receiver
let going = [] // uploads

/** @type {Map<string, boolean>} the offers for which the user has chosen the link or the code in this tab */
const byLink = new Map()

/** @type {(o: {id: string, link?: string}) => boolean} An offer has a link only if the user has asked for one. */
const showsLink = o => byLink.get(o.id) ?? !!o.link

/** @type {Map<string, {name: string, file?: File}[]>} what this tab has sent, by offer. The peer keeps no copies for thumbnails. */
const sentFiles = new Map()

/** @type {(offer: string | undefined, name: string) => File | undefined} */
export const findSentFile = (offer, name) => sentFiles.get(offer)?.find(sent => sent.name === name)?.file

// made immediately shows an offer that was created in this tab. files are the sources for its thumbnail.
export function made(offer, withLink, files = []) {
  if (withLink) byLink.set(offer.id, true)
  if (files.length) sentFiles.set(offer.id, files)
  $('offers').after($('asked')) // the newest link is on top
  offers = [offers.find(o => o.id === offer.id && !isOpen(o)) ?? { uses: offer.left, ...offer }, ...offers.filter(o => o.id !== offer.id)]
  draw()
  const row = $('offers').rows.get(offer.id)?.element
  if (!row) return // it has ended already
  const first = files.find(file => file.name === offer.items?.[0].name)
  if (first) row.querySelector('.fv-icon').replaceWith(thumbnail({ ...first, kind: offer.items[0].kind }))
  row.querySelector('h3').focus({ preventScroll: true })
  row.scrollIntoView({ block: 'nearest' })
}

export function update(now) {
  offers = now.offers.filter(o => !o.receive).toReversed() // leave out requests for files
  for (const o of offers) {
    for (const taker of o.takers ?? []) {
      if (taker.peer && taker.alias) setAlias(taker.peer, visible(taker.alias))
      const key = o.id + ' ' + (taker.peer || taker.alias)
      const describeNews = taker.cancelled ? t.cancelledBy : news[taker.state]
      const isNew = told && !isShown('send') && states.get(key) !== taker.state
      if (isNew && describeNews) tell(describePart(taker) ? title(o) + ': ' + describeTakersPart(taker) : describeNews(title(o), whoTakes(taker)))
      states.set(key, taker.state)
    }
  }
  told = true
  draw()
}

const news = { delivered: t.arrivedAt, declined: t.declinedBy }

// moving updates the progress of offers from the list of all transfers.
export function moving({ transfers }) {
  const now = transfers.filter(moved => moved.direction === 'up')
  if (!now.length && !going.length) return
  for (const upload of now) countBytes(upload)
  going = now
  if (offers.some(o => o.state === 'accepted' || o.takers?.some(taker => taker.state === 'accepted'))) draw()
}

const isOpen = o => o.state === 'waiting' || o.state === 'accepted'
const list = runningList(o => ({ subject: subjectOf({ offer: o.id }), isOpen: isOpen(o) || o.state === 'left', complete: 0 }), () => told && draw())

function draw() {
  pages($('offers'), list.select(offers), o => o.id, makeRow, '', draw, 5)
}

// title returns the name of an offer: its first file, or the beginning of its message.
export function title(o, text = o.text && '“' + begin(o.text) + '”') {
  if (!o.items?.length && isInvitation(o.text)) return t.groupInvitation
  if (!o.items?.length) return text || (o.sealed ? t.encryptedFiles : text)
  const first = visible(o.items[0].name)
  return o.count > 1 ? t.andMore(first, o.count - 1) : first
}

function begin(text) {
  const first = [...text.trim().split('\n')[0]]
  return visible(first.length > 40 ? first.slice(0, 39).join('') + '…' : first.join(''))
}

/** @type {(taker: {peer?: string}) => string} */
const whoTakes = taker => taker.peer ? whoOrAnother(taker.peer) : t.aBrowser

/** @type {(takers: {peer?: string}[]) => string} nameTakers counts those that have the same name as another, such as browsers. */
function nameTakers(takers) {
  const names = [...new Set(takers.map(whoTakes))]
  return names.length < takers.length ? t.andMore(names.join(', '), takers.length - names.length) : names.join(', ')
}

/** @type {(taker: any) => string} */
const describeTakersPart = taker => describePart(taker) + ' ' + t.to(whoTakes(taker))

/** @type {(o: any) => string[]} listParts describes the partial transfers, or else what the offer lacks for those to come. */
function listParts(o) {
  const parts = (o.takers ?? []).filter(describePart).map(describeTakersPart)
  const isAhead = isOpen(o) || o.state === 'left'
  const hasUnknownReceivers = o.sealed && o.state === 'delivered'
  return !parts.length && describePart(o) && (isAhead || hasUnknownReceivers) ? [describePart(o)] : parts
}

/** @type {(o: any) => boolean} hasGaps reports whether files are missing that no receiver has left out deliberately. */
function hasGaps(o) {
  const partial = (o.takers ?? []).filter(describePart)
  return partial.length ? partial.some(lacksFiles) : listParts(o).length > 0
}

const ends = { delivered: t.delivered, declined: t.declined, expired: t.expired, locked: t.lockedOffer, ended: t.activityOutcomes.stopped, left: t.leftThere }

function makeRow(o) {
  const meta = h('p', { class: 'meta' })
  const state = h('p', { role: 'status' })
  const bar = h('progress', { max: 1, hidden: true, 'aria-label': title(o) })
  const numbers = h('p', { class: 'meta' })
  const code = h('div')
  const cancel = button(t.cancel, t.cancelSending(title(o)), () => remove('offers', { id: o.id }))
  const cross = remover(title(o), () => list.remove(o.id))
  const lifter = makeLimitLifter(o.id)
  const terms = h('p', { class: 'meta terms' })
  const icon = o.items?.[0] ? thumbnail({ name: o.items[0].name, kind: o.items[0].kind }) : makeRowIcon('message')
  const parts = [h('div', { class: 'text' }, h('h3', { tabindex: -1 }, h('bdi', {}, title(o))), meta, state, bar, numbers), h('div', { class: 'acts' }, cancel)]
  const fold = o.code ? makeCodeFold(o, title(o), parts) : makeFold(title(o), parts)
  fold.toggle.append(icon)
  fold.body.append(terms, code, lifter.element)
  const element = h('li', {}, fold.head, fold.body, cross)
  return {
    element,
    update(now) {
      o = now
      const open = isOpen(o)
      const lasts = open || o.state === 'left'
      setText(meta, [o.to && o.state !== 'delivered' && t.to(who(o.to)), o.items?.length && (o.size || !o.hashing) ? size(sizeWithLinks(o)) : ''].filter(Boolean).join(' · '))
      const taking = (o.takers ?? []).filter(taker => taker.state === 'accepted')
      const states = open ? listOpenStates(o, taking) : listEndStates(o)
      const [status, ...details] = [...states, ...listTerms(o, lasts)]
      setText(state, status)
      setText(terms, details.join('\n'))
      state.className = o.state === 'locked' || o.problem || hasGaps(o) || describeUnknownEnds(o) ? 'warn' : o.state === 'delivered' ? 'good' : ''
      cancel.hidden = !lasts
      showRemover(cross, !lasts)
      lifter.update(o)
      element.className = o.state === 'delivered' ? 'done' : lasts ? 'running' : 'failed'
      bar.hidden = numbers.hidden = !open || !taking.length
      meta.hidden = !bar.hidden && !!o.to // the other lines then have the receiver and the size
      if (!bar.hidden) drawProgress(bar, numbers, o, taking)
      drawCode(code, lasts && o.code && o.left > 0 ? o : null)
    },
  }
}

/**
 * listOpenStates returns the most urgent state first. It is the status of the row, and the others are among its details.
 * @type {(o: any, taking: {peer?: string}[]) => string[]}
 */
function listOpenStates(o, taking) {
  const browsing = (o.takers ?? []).filter(taker => taker.browsing && !taker.picked)
  return [
    o.problem && describeProblem(o),
    describeUnknownEnds(o),
    ...listParts(o),
    o.later_files && t.laterFiles(o.later_files),
    taking.length && t.downloading(nameTakers(taking), taking.length),
    describeDeliveries(o),
    browsing.length && t.linkOpenedBy(nameTakers(browsing)),
    o.tries && t.wrongCodes(o.tries),
    !o.problem && describeWait(o, taking),
  ].filter(Boolean)
}

/** @type {(o: {problem: string, problem_key?: string, lacks?: string[]}) => string} */
function describeProblem({ problem, problem_key, lacks = [] }) {
  const name = lacks.length > 1 ? t.andMore(lacks[0], lacks.length - 1) : lacks[0]
  return visible(said({ key: problem_key, message: problem, values: { name } }))
}

/** @type {(o: any) => string[]} listEndStates is like listOpenStates, for an offer that has ended or was left elsewhere. */
function listEndStates(o) {
  const results = [describeUnknownEnds(o), ...listParts(o), describeDeliveries(o), o.state === 'left' && ends.left].filter(Boolean)
  const isCancelled = o.state === 'declined' && o.takers?.some(taker => taker.cancelled)
  return results.length ? results : [isCancelled ? ends.ended : ends[o.state]]
}

/** @type {(o: any) => string} describeUnknownEnds names the receivers that are gone without a report. */
function describeUnknownEnds(o) {
  const gone = (o.takers ?? []).filter(taker => taker.unconfirmed && (isOpen(o) || !taker.stopped))
  return gone.length ? t.arrivalUnknown(nameTakers(gone)) : ''
}

/** @type {(o: any) => string} */
function describeDeliveries(o) {
  const complete = (o.takers ?? []).filter(taker => (taker.state === 'delivered' || taker.tally) && !describePart(taker))
  return complete.length ? t.deliveredTo(nameTakers(complete)) : ''
}

/** @type {(o: any, taking: object[]) => string} */
function describeWait(o, taking) {
  if (o.sealed && o.items?.length) return t.leaving
  if (o.to && (taking.length || o.takers?.[0]?.unconfirmed)) return ''
  if (o.to) return o.takers?.[0]?.stopped ? t.stoppedThere : t.mustAccept
  if (hasNoLimit(o)) return ''
  const isLastGuestLooking = o.left === 1 && o.takers?.some(taker => taker.browsing)
  return o.left > 0 && !isLastGuestLooking ? t.waitingFor(o.left) : ''
}

/** @type {(o: any, lasts: boolean) => string[]} listTerms also has the addresses of the browsers that have used the link. */
function listTerms(o, lasts) {
  const sendsFolder = isOpen(o) && !o.sealed && o.items?.some(item => item.kind === 'dir')
  const browsers = (o.takers ?? []).filter(taker => !taker.peer).map(taker => t.browserAddress(visible(taker.alias ?? '')))
  return [lasts && describeUses(o), sendsFolder && t.noLaterFiles, browsers.join(' · ')].filter(Boolean)
}

const sentBytes = new Map() // by offer and peer; NaN if unknown

/**
 * countBytes adds the new bytes of an upload to its offer. Uploads are reported per peer, and start again at zero
 * after a break. So the number is unknown if a peer downloads several offers at once.
 * @param {{peer: string, done: number}} upload
 */
function countBytes({ peer, done }) {
  const before = going.find(upload => upload.peer === peer)?.done ?? 0
  const taken = offers.filter(o => isOpen(o) && o.items?.length && o.takers?.some(taker => taker.peer === peer && taker.state === 'accepted'))
  for (const o of taken) {
    const key = o.id + ' ' + peer
    sentBytes.set(key, taken.length > 1 ? NaN : sentBytes.has(key) ? sentBytes.get(key) + (done < before ? done : done - before) : done)
  }
}

/**
 * drawProgress shows the bytes, the rate and the remaining time of the receivers that are downloading, together.
 * @param {HTMLProgressElement} bar
 * @param {HTMLElement} numbers
 * @param {{id: string, size: number, linked_size?: number}} o
 * @param {{peer: string}[]} taking
 */
function drawProgress(bar, numbers, o, taking) {
  const total = sizeWithLinks(o) * taking.length
  let done = 0, speed = 0
  for (const { peer } of taking) {
    done += Math.min(sizeWithLinks(o), sentBytes.get(o.id + ' ' + peer) ?? 0)
    speed += going.find(upload => upload.peer === peer)?.rate ?? 0
  }
  bar.value = done / total || 0
  setText(numbers, [done && t.ofTotal(size(done), size(total)), speed && rate(speed),
    speed && done < total && t.left(span((total - done) / speed))].filter(Boolean).join(' · '))
}

// drawCode shows the code of an offer, or its link.
function drawCode(box, o) {
  const shows = o ? [o.code, o.link, o.web_link, showsLink(o)].join(' ') : ''
  if (box.shows === shows) return
  box.shows = shows
  if (!o) return box.replaceChildren()
  const linked = showsLink(o) && (o.link || o.web_link)
  const hadFocus = box.contains(document.activeElement)
  const other = button(linked ? t.showCode : t.showLink, '', async () => {
    byLink.set(o.id, !linked)
    if (linked || o.link || o.sealed) return draw()
    await post('offers', { id: o.id }).then(made, error => {
      if (!o.web_link) throw error
      draw() // the link for any browser needs no local network
    })
  })
  box.replaceChildren(linked ? showLink(o, other) : showCode(o, (!o.sealed || o.web_link) && other))
  if (hadFocus) other.focus()
}

const showCode = (o, other) => h('div', { class: 'give' },
  h('div', {}, h('p', { class: 'code' }, o.code), h('p', { class: 'row' }, copier(o.code, t.codeCopied, t.copyCode), other)),
  h('div', {}, h('p', {}, t.tellCode), !o.sealed && codeReach()))

const showLink = (o, other) => h('div', { class: 'give' },
  makeQRButton(title(o), o.link ?? o.web_link, o.link ? t.scanToGet : t.opensOnce),
  h('div', {},
    o.link && [field(o.link, t.browserLink), h('p', { class: 'quiet' }, t.linkOnlyNearby)],
    o.web_link && anyBrowser(o.web_link, t.opensOnce),
    h('p', { class: 'row' }, other)))

/**
 * Returns the size of an offer without the files that repeat behind symbolic links.
 * @param {{size: number, linked_size?: number}} o
 */
function sizeWithLinks(o) {
  return o.size - (o.linked_size ?? 0)
}
