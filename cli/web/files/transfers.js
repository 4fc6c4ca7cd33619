// Lists downloads and uploads.

import { removeFailure } from './activity.js'
import { all, post } from './api.js'
import { makeBatch, mergeDownloads } from './batches.js'
import { browseElsewhere } from './browse.js'
import { $, alarm, ask, button, h, keyed, pages, remover, setText, showRemover, tell } from './dom.js'
import { makeMover, needsOtherFolder } from './elsewhere.js'
import { makeFold } from './fold.js'
import { fileIcon, makeName } from './folderview-icon.js'
import { describeGaps } from './gaps.js'
import { groupBy } from './groupby.js'
import { here, lastName, opener, revealer, setTarget } from './here.js'
import { t } from './lang.js'
import * as library from './library.js'
import { makeRoom, runningList, subjectOf } from './now.js'
import { title as offerTitle } from './offers.js'
import { setDownloads } from './onward.js'
import { go, isShown } from './places.js'
import { drawSources, nameSource } from './sources.js'
import { describePart, lacksFiles } from './tally.js'
import { among, rate, size, span, visible, who, whoOrAnother } from './text.js'
import { said } from './words.js'

/** @import { Download } from './batches.js' */

let searchFor

// onSearch sets the function that searches for a name that a download has not found.
export function onSearch(f) { searchFor = f }

// get starts a download in the background, and shows it. name is the name to show until the real one is
// known. A bare ID is saved under it, because several shares may have the same bytes. dir is the folder in which it is saved.
export async function get(request) {
  makeRoom()
  const accepted = await requestDownload(request)
  if (accepted.note) tell(t.unverifiedShortcut)
  go('send')
  draw()
  const early = down?.find(one => one.id === accepted.id) // the event may come before the answer
  if (early && isUnknownName(early)) await searchInstead(early)
  if (early && isOfferSeen(early)) await takeOffer(early)
}

/** @type {(request: Record<string, any>) => Promise<{id: string, note?: string}>} */
async function requestDownload({ name = undefined, dir = here.folder, ...request }) {
  if (!here.folder) throw new Error(t.noFolderToSave)
  const named = /^b3:[0-9a-f]+$/.test(request.what) && { name }
  const accepted = await post('transfers', { ...request, ...named, dir, detached: true })
  called.set(accepted.id, name ?? linked(request.what))
  return accepted
}

/** @type {Map<string, {requested: Promise<string>, lastID?: string}>} this tab's batches whose last download is not listed yet */
const starting = new Map()

/**
 * getAll is like get for the downloads of one action, which share a row.
 * @param {{what: string, name: string}[]} requests
 * @returns {Promise<void>}
 */
export async function getAll(requests) {
  if (requests.length === 1) return get(requests[0])
  makeRoom()

  const batch = makeBatch(requests.length)
  const start = { requested: requestEach(requests.map(request => ({ ...request, batch }))), lastID: undefined }
  starting.set(batch.id, start)
  called.set(batch.id, '')
  try {
    start.lastID = await start.requested
    go('send')
  } finally {
    if (!start.lastID) starting.delete(batch.id)
    drawAndAnnounce()
  }
}

/** @type {(requests: object[]) => Promise<string>} requestEach returns the ID of the last download. */
async function requestEach(requests) {
  let accepted
  for (const request of requests) accepted = await requestDownload(request)
  return accepted.id
}

const called = new Map() // names of the downloads that were started in this tab, by ID

/** @type {Set<string>} the shares that Nearby has shown in this tab, as keys of keyOfShare */
const shown = new Set()

/** @type {(share: {id: string, name: string}) => string} */
const keyOfShare = ({ id, name }) => id + ' ' + name

/**
 * noteShown records that the user sees a share, so that its name needs no question.
 * @param {{id: string, name: string}} share
 */
export function noteShown(share) { shown.add(keyOfShare(share)) }

/** @type {(one: any) => boolean} isUndecided reports whether others offer the name, while a group or a contact can't be asked. */
const isUndecided = one => one.state === 'failed' && one.error?.key === 'get.undecided'

/** @type {(one: any) => boolean} isOfferSeen reports whether the user has just seen the only such offer. */
function isOfferSeen(one) {
  if (!isUndecided(one) || one.error.candidates.length > 1) return false
  const [offer] = one.error.candidates
  return offer.just_seen || shown.has(keyOfShare(offer))
}

/** @type {(one: any) => Promise<any>} */
const takeOffer = one => post('transfers/again', { id: one.id, any: true, pick: one.error.candidates[0].id })

// linked returns the name in a link, and other texts unchanged.
const linked = what => !/p2pshare:|:\/\//i.test(what) ? what : what.match(/(?:p2pshare:|#)([^/\s]+)\//i)?.[1] ?? t.behindLink

const seen = new Map() // last known state of each download

let down // downloads, newest first
let isCut = false // the peer has more downloads than it lists
let accepted = [] // offers of files to this device

// offerOf returns the offer of a download, if it is still known.
const offerOf = one => accepted.find(o => o.id === one.offer)

/** @type {(one: any) => boolean} wasSentAgain reports whether a later offer of the same sender has the same name and size. */
function wasSentAgain(one) {
  const first = offerOf(one)
  const isSame = offer => offer?.from === first.from && offer.size === first.size
  return !!first && down.some(other => other.what === one.what && +other.id > +one.id && isSame(offerOf(other)))
}

const list = runningList(one => ({
  subject: subjectOf(one),
  isOpen: one.state === 'failed' ? !wasSentAgain(one) : one.state !== 'done', // a failed download has buttons that help
  complete: one.members ? one.tally.files : Number(one.state === 'done'),
}), draw)

/** @type {() => Download[]} listActions returns the single downloads and the batches. */
const listActions = () => mergeDownloads(down, batch => starting.has(batch.id))

// draw lists the downloads that run, have failed, or have just ended.
function draw() {
  if (!down) return
  keyed($('down'), list.select(listActions()), one => one.id, one => one.members ? makeBatchRow(one) : makeDown(one))
}

export function updateOffers({ offers }) {
  accepted = offers.filter(o => o.items?.length)
  draw()
}

export function update({ transfers, more = 0 }) {
  down = transfers.filter(one => one.direction === 'down').reverse()
  isCut = more > 0
  setDownloads(down)
  const up = transfers.filter(one => one.direction === 'up')
  $('uploads').hidden = !up.length
  keyed($('up'), up, one => one.peer + (one.content ?? ''), makeUp)
  drawAndAnnounce()
}

/** drawAndAnnounce draws the downloads, and reacts to those that have just ended. */
function drawAndAnnounce() {
  if (!down) return
  for (const [id, { lastID }] of starting) {
    const isListed = down.some(one => one.id === lastID)
    if (lastID && (isListed || isCut)) starting.delete(id)
  }
  draw()

  const actions = listActions()
  const moving = actions.filter(one => one.state === 'running').length
  $('moving').hidden = !moving
  setText($('moving'), moving ? String(moving) : '')
  $('moving').setAttribute('aria-label', moving ? t.comingNow(moving) : '')

  for (const one of actions) {
    const before = seen.get(one.id)
    const ended = before !== one.state && (before || called.has(one.id))
    const wasCancelled = one.members && lacksFiles(one)
    if (ended && one.state === 'done' && !wasCancelled) tell(describeArrival(one))
    if (ended && called.has(one.id) && isShown('send') && isUnknownName(one)) searchInstead(one).catch(alarm)
    if (ended && called.has(one.id) && isOfferSeen(one)) takeOffer(one).catch(alarm)
    else if (ended && one.state === 'failed' && !isShown('send')) tell(describeFailure(one))
    seen.set(one.id, one.state)
  }
}

/** @type {(one: any) => string} */
function title(one) {
  if (one.members) return t.andMore(title(one.members[0]), one.batch.count - 1)
  return offerOf(one) ? offerTitle(offerOf(one)) : visible(one.name || called.get(one.id) || one.what || one.content || t.unknown)
}

/** @type {(one: any) => any} withPick adds the part that the user has chosen from an offer. */
const withPick = one => ({ ...one, picked: one.state === 'done' ? offerOf(one)?.picked : undefined })

/** @type {(one: any) => string} */
function describeArrival(one) {
  const shortfall = describePart(one) ? describePart(withPick(one)) : describeGaps(one.gaps)[0]
  return shortfall ? title(one) + ': ' + shortfall : t.isHere(title(one))
}

/** @type {(one: any) => string} */
const describeFailure = one => one.members ? describeArrival(one) : t.didNotCome(title(one), said(one.error))

/** @type {(one: Download) => boolean} */
const isLive = one => one.state === 'running' || one.state === 'paused'

/** @type {(one: Download) => boolean} losesData reports whether removing a row stops a download, or deletes a part of one. */
const losesData = one => isLive(one) || (one.members ?? [one]).some(member => member.state === 'failed' && member.done > 0)

/** @type {(one: Download) => Promise<boolean>} */
function askToDelete(one) {
  if (isLive(one)) return ask(t.cancelAsk(title(one)), t.cancelMeans, t.cancelYes, undefined, t.cancelNo)
  const unfinished = (one.members ?? [one]).filter(member => member.state === 'failed')
  const name = unfinished.length > 1 ? t.andMore(title(unfinished[0]), unfinished.length - 1) : title(unfinished[0])
  return ask(t.deletePartAsk(name), t.cancelMeans, t.deletePartYes, undefined, t.deletePartNo)
}

/**
 * changeBatch posts an operation for each download of a batch that it suits. The last ones come first, so that no
 * waiting download starts in the place of a stopped one.
 * @param {string} id of the batch
 * @param {string} op
 * @param {(one: Download) => object | false} describe returns the further fields of the request, or false to skip a download
 * @returns {Promise<number>} how many downloads it has changed
 */
async function changeBatch(id, op, describe) {
  await starting.get(id)?.requested.catch(() => {}) // getAll reports that error
  const members = (await all('transfers')).filter(one => one.batch?.id === id && describe(one))

  for (const one of members.reverse()) {
    await post('transfers/' + op, { id: one.id, ...describe(one) }).catch(error => {
      const hasEnded = op !== 'again' && ['usage', 'not_found'].includes(error.reason)
      if (!hasEnded) throw error
    })
  }
  return members.length
}

const membersMax = 3 // more would push the other rows off the screen

/**
 * makeBatchRow returns the row of a batch. Its buttons act on all downloads, and it opens to show the unfinished ones.
 * @param {Download} one
 * @returns {{element: HTMLElement, update: (one: Download) => void}}
 */
function makeBatchRow(one) {
  const heading = h('h3')
  const result = h('p', { role: 'status' })
  const bar = h('progress', { max: one.batch.count })
  const meta = h('p', { class: 'meta' })
  const members = h('ul', { class: 'inner', 'aria-label': title(one) })

  const pause = button('', '', () => changeBatch(one.id, one.state === 'paused' ? 'resume' : 'pause', member => isLive(member) && {}))
  const cancel = button(t.cancel, '', end)
  const cross = remover('', end)
  const again = ways.filter(way => way.suitsBatch).map(way => {
    const fits = member => !!member.again && way.fits(member, member.error.kind)
    const element = button(way.text(one), '', async () => {
      const how = await way.how(one)
      if (how) await changeBatch(one.id, 'again', member => fits(member) && how)
    })
    return { element, fits }
  })

  const buttons = [pause, ...again.map(way => way.element), cancel]
  const fold = makeFold(title(one), [h('div', { class: 'text' }, heading, result, bar, meta), h('div', { class: 'acts' }, buttons)])
  fold.toggle.append(fileIcon({ kind: 'dir' }))
  fold.body.append(members)
  const element = h('li', {}, fold.head, fold.body, cross)

  async function end() {
    const loses = losesData(one)
    if (loses && !await askToDelete(one)) return

    const cancelled = await changeBatch(one.id, 'cancel', member => member.state !== 'done' && { remove: true })
    starting.delete(one.id)
    list.remove(one.id)
    if (loses && cancelled) tell(t.unfinishedDeleted)
  }

  function drawMembers() {
    const { failed = [], running = [], paused = [] } = Object.fromEntries(groupBy(one.members, member => member.state))
    pages(members, [...failed, ...running, ...paused], member => member.id, makeDown, '', drawMembers, membersMax)
  }

  return {
    element,
    update(now) {
      one = now
      if (one.state === 'failed' && !element.matches('.failed')) fold.setOpen(true)
      element.className = 'batch ' + one.state
      keyed(heading, [title(one)], name => name, name => ({ element: makeName(name) }))
      drawMembers()

      result.hidden = isLive(one)
      result.className = lacksFiles(one) ? 'warn' : 'good'
      setText(result, describePart(one) || t.receivedFrom(''))
      bar.hidden = meta.hidden = !isLive(one)
      bar.value = one.tally.files + one.members.filter(isLive).reduce((sum, { done, total }) => sum + (total && done / total), 0)
      bar.setAttribute('aria-label', title(one))
      setText(meta, describeBatch(one))

      setText(pause, one.state === 'paused' ? t.resume : t.pause)
      pause.hidden = cancel.hidden = !isLive(one)
      showRemover(cross, !isLive(one))
      for (const way of again) way.element.hidden = isLive(one) || !one.members.some(way.fits)
      for (const button of buttons) button.setAttribute('aria-label', t.onThing(button.textContent, title(one)))
      cross.setAttribute('aria-label', t.onThing(t.remove, title(one)))
    },
  }
}

/** @type {(one: Download) => string} describeBatch gives the progress of a batch that runs or is paused. */
function describeBatch({ state, members, tally }) {
  const failed = members.filter(member => member.state === 'failed').length
  const speed = members.reduce((sum, member) => sum + member.rate, 0)
  const running = members.filter(member => member.state === 'running')
  const isStuck = running.length > 0 && running.every(member => member.phase !== 'fetching')

  return [
    state === 'paused' ? t.pausedAt(tally.files, tally.of) : t.itemsReceived(tally.files, tally.of),
    failed && t.itemsFailed(failed),
    speed && rate(speed),
    isStuck && running.filter(member => member.phase === 'waiting').map(describe)[0],
  ].filter(Boolean).join(' · ')
}

function makeDown(one) {
  const name = h('bdi')
  const bar = h('progress', { max: 1 })
  const look = opener()
  const reveal = revealer(() => one.path, title(one))
  const icon = h('div', { class: 'icon' })
  const meta = h('p', { class: 'meta' })
  const result = h('p')
  const problem = h('p', { class: 'bad', role: 'status', hidden: true })
  const choices = h('ul', { class: 'inner', hidden: true, 'aria-label': t.filesOfThatName })
  const picture = h('div')
  const change = (op, how) => post('transfers/' + op, { id: one.id, ...how })
  const pause = button(t.pause, '', () => change(one.state === 'paused' ? 'resume' : 'pause'))
  const end = async () => {
    const loses = losesData(one)
    if (loses && !await askToDelete(one)) return
    if (loses && down.find(now => now.id === one.id)?.state === 'done') return tell(describeArrival(one)) // it has arrived during the question
    if (one.state === 'failed' && !one.batch) await removeFailure(subjectOf(one))
    await change('cancel', one.state !== 'done' && { remove: true })
    if (loses) tell(t.nothingLeftOf(title(one)))
  }
  const move = makeMover(() => one.offer, () => title(one))
  const cancel = button(t.cancel, '', end)
  const cross = remover('', end)
  const again = ways.map(way => {
    const element = button('', '', async () => {
      const how = await way.how(one)
      if (how) await change('again', how)
    })
    return { ...way, element }
  })
  const element = h('li', {}, h('div', { class: 'item' }, icon,
    h('div', { class: 'text' }, h('h3', {}, name), result, bar, meta, problem, choices),
    h('div', { class: 'acts' }, look, reveal, move.element, pause, again.map(way => way.element), cancel)), picture, cross)
  return {
    element,
    update(now) {
      if (now.state !== one.state) pause.removeAttribute('aria-busy') // this is the response to the click
      one = now
      const live = isLive(one)
      setText(name, title(one))
      element.className = one.state
      const part = describePart(withPick(one)) || describeGaps(one.gaps).join(' · ')
      setText(result, part || t.receivedFrom(''))
      result.className = lacksFiles(withPick(one)) || one.gaps ? 'warn' : 'good'
      result.hidden = one.state !== 'done' && !part
      bar.hidden = !live
      bar.setAttribute('aria-label', title(one))
      if (one.total && one.phase !== 'lan' && one.phase !== 'dht') bar.value = one.done / one.total
      else if (one.state === 'running') bar.removeAttribute('value')
      setText(meta, describe(one))
      meta.classList.toggle('warn', !!one.obstacle)
      problem.hidden = one.state !== 'failed'
      const several = one.state === 'failed' && one.error?.candidates?.length > 0
      problem.className = several || one.error?.key === 'offer.cancelled' ? 'warn' : 'bad'
      setText(problem, several && !isUndecided(one) ? t.whichOne
        : one.state === 'failed' ? said(one.error) : '')
      look.hidden = !one.content || one.state === 'failed'
      if (one.content) setTarget(look, describeTarget(one), title(one))
      reveal.hidden = one.state !== 'done'
      label(reveal, reveal.textContent)
      keyed(icon, [offerOf(one)?.items[0] ?? { name: title(one) }], file => file.name, file => ({ element: fileIcon(file) }))
      pause.hidden = !live
      setText(pause, one.state === 'paused' ? t.resume : t.pause)
      label(pause, pause.textContent)
      move.update(one)
      for (const { element, text, fits } of again) {
        element.hidden = !one.again || several || !fits(one, one.error.kind)
        if (element.hidden) continue
        setText(element, text(one))
        label(element, element.textContent)
      }
      cancel.hidden = !live
      showRemover(cross, !live)
      label(cancel, t.cancel)
      label(cross, t.remove)
      choices.hidden = !several
      if (choices.hidden) choices.replaceChildren() // the next attempt may find others
      if (!choices.hidden && !choices.children.length) choices.append(...one.error.candidates.map(c => candidate(one, c, change)))
      drawSources(picture, live && listOtherSources(one).length > 1 ? listOtherSources(one) : [], one.state === 'running')
    },
  }
  function label(button, text) { button.setAttribute('aria-label', t.onThing(text, title(one))) }
}

/**
 * describeTarget returns what Open shows. A folder that is not shared from here may be only a part of its content ID.
 * @param {{ state: string, content: string, name: string, path: string, is_dir?: boolean }} one
 */
function describeTarget({ state, content, name, path, is_dir }) {
  if (state === 'done' && !is_dir) return { path, name: lastName(path), kind: 'file' } // the user may have edited it

  const share = library.at(path)
  return is_dir && share?.id !== content ? { path, name: lastName(path), kind: 'dir' } : { id: content, name, kind: share?.kind }
}

/** @type {(one: any) => boolean} */
const isUnknownName = one => ['not_found', 'unasked'].includes(one.error?.kind) && !one.offer && !one.done && !!one.by_name

/** @type {(one: any) => Promise<void>} searchInstead takes a name that nobody has for words to search. */
async function searchInstead(one) {
  await post('transfers/cancel', { id: one.id })
  $('get').what.value ||= one.what
  await searchFor(one.what)
}

// ways lists the buttons for a failed download, with the errors for which they are shown.
const inTheWay = ['exists', 'in_the_way']
/** @type {{text: (one: any) => string, fits: (one: any, kind: string) => boolean, how: (one: any) => any, suitsBatch?: boolean}[]} */
const ways = [{
  text: () => t.searchInstead,
  fits: isUnknownName,
  how: searchInstead,
}, {
  text: one => t.saveAs(visible(lastName(one.beside))),
  fits: one => !!one.beside,
  how: one => ({ target: one.beside }),
}, {
  text: () => t.replace,
  fits: (one, kind) => kind === 'exists' && one.error?.key !== 'get.other_folder',
  how: async one => await ask(t.replaceAsk(title(one)), t.replaceMeans, t.replaceYes) && { force: true },
}, {
  text: () => t.saveElsewhere,
  fits: (one, kind) => needsOtherFolder(kind),
  how: async one => {
    const dir = await browseElsewhere(title(one))
    return dir && { dir }
  },
  suitsBatch: true,
}, {
  text: () => t.tryAgain,
  fits: (one, kind) => !inTheWay.includes(kind) && kind !== 'in_gap',
  how: () => ({}),
  suitsBatch: true,
}]

/**
 * listOtherSources leaves out this computer, which is the source of the parts that it already had.
 * @type {(one: {sources?: {peer?: string}[]}) => object[]}
 */
const listOtherSources = one => (one.sources ?? []).filter(source => source.peer !== here.id)

/** @type {(one: any) => string} */
const describeSaved = one => [
  size(one.total),
  (one.content ? t.savedAs : t.savedInto)(among(one.path)), // several files have no common content ID
  one.edited ? t.editsStay(one.edited) : '',
  one.set_aside_in ? t.replacedAreIn(among(one.set_aside_in)) : '',
].filter(Boolean).join(' · ')

function describe(one) {
  switch (one.state) {
    case 'done': return describeSaved(one)
    case 'failed': return ''
    case 'paused': return t.pausedAt(size(one.done), one.total && size(one.total))
  }
  if (one.obstacle) return said(one.obstacle) + ' ' + t.retriesAutomatically
  const parts = [t.phases[one.phase] ?? one.phase]
  if (one.phase === 'queued' && one.waits) parts[0] += ': ' + one.waits
  if (one.phase === 'fetching' || one.done > 0 && one.total > 0 && one.phase !== 'lan' && one.phase !== 'dht') {
    parts.push(t.ofTotal(size(one.done), one.total && size(one.total)))
    if (one.rate) parts.push(rate(one.rate))
    if (one.yielding) parts.push(t.yielding)
    if (one.eta_s) parts.push(t.left(span(one.eta_s)))
    const sources = listOtherSources(one)
    parts.push(sources.length === 1 ? t.fromAddress(nameSource(sources[0])) : t.fromDevices(sources.length))
  }
  return parts.filter(Boolean).join(' · ')
}

// candidate creates the row for one of several files with the requested name, so that the
// user can choose.
function candidate(one, c, change) {
  const by = c.publishers?.length ? t.saidBy(c.publishers.slice(0, 3).map(who).join(', '), c.publishers.length > 3) : ''
  return h('li', { class: 'item' },
    h('div', { class: 'text' }, visible(c.name), h('p', { class: 'meta' },
      [size(c.size), by, c.reachable ? '' : t.noneAnswers, c.mixed ? t.mixes(c.mixed) : '', c.like ? t.looksLike(visible(c.like)) : ''].filter(Boolean).join(' · '))),
    button(t.getThis, t.getThisThing(visible(c.name), size(c.size), c.id.slice(3, 11)), () =>
      change('again', isUndecided(one) ? { pick: c.id, any: true } : { pick: c.id, accept_change: true })))
}

function makeUp() {
  const name = h('bdi')
  const meta = h('p', { class: 'meta' })
  return {
    element: h('li', {}, h('h3', {}, name), meta),
    update(one) {
      setText(name, title(one))
      setText(meta, [t.to(whoOrAnother(one.peer)), size(one.done), one.rate ? rate(one.rate) : ''].filter(Boolean).join(' · '))
    },
  }
}
