// Notices about offers to this device. Their texts come from other peers, so they may be
// false.

import { showMessage } from './activity-row.js'
import * as attention from './attention.js'
import { one, post } from './api.js'
import { browseElsewhere } from './browse.js'
import { devices } from './devices.js'
import { $, alarm, button, h, keyed, remover, setText, showRemover } from './dom.js'
import { makeMover } from './elsewhere.js'
import { makeRowIcon } from './fold.js'
import { fileIcon, isPicture, isViewable } from './folderview-icon.js'
import { here } from './here.js'
import { offerToJoinGroup } from './invitations.js'
import { t } from './lang.js'
import { makeMenu } from './menu.js'
import { messageBox, messageCopier } from './message.js'
import { load as loadNames, trust } from './names.js'
import { isSaved, makeRoom, redrawSaved, subjectOf } from './now.js'
import { title } from './offers.js'
import { offeredThumbnail, showOffer } from './pictures.js'
import { isShown } from './places.js'
import { makeRoomWarning } from './room.js'
import { isInvitation, petname, setAlias, size, visible, who } from './text.js'
import { said } from './words.js'

let offers = []
let coming = [] // downloads

const notifier = h('button', { type: 'button' }) // stands in the menu that is open

export function start() {
  attention.offer(notifier)
  new ResizeObserver(() => document.documentElement.style.setProperty('--waiting', $('inbox').offsetHeight + 'px')).observe($('inbox'))
  document.addEventListener('visibilitychange', moveMessagesToList)
}

export function update(now) {
  offers = now.offers
  moveMessagesToList()
}

let strangersMessagesLeft = 20 // further ones wait as notices, so that they can't displace the saved rows

/** moveMessagesToList ends the notices of messages that the user can read in the list of the first page. */
export function moveMessagesToList() {
  const isListSeen = isShown('send') && !document.hidden && $('activity-off').hidden
  for (const o of offers.filter(o => o.text && !ended.has(o.id))) {
    if (isListSeen && !read.has(o.id)) showMessage(o)
    if (isListSeen && isSaved(subjectOf({ offer: o.id }), 1)) read.add(o.id)
    const waits = o.state === 'waiting' && isOnlyMessage(o) && !read.has(o.id)
    if (isListSeen && waits && (petname(o.from) !== undefined || strangersMessagesLeft-- > 0)) confirmMessage(o).catch(alarm)
    if (!read.has(o.id) || o.state !== 'delivered') continue
    ended.add(o.id)
    post('inbox/decline', { id: o.id }).catch(() => {}) // removes the offer, unless another tab has done that
  }
  redrawSaved()
  draw()
}

/** @type {(offer: {items?: any[], text?: string}) => boolean} */
const isOnlyMessage = offer => !offer.items?.length && !isInvitation(offer.text)

/** @type {(offer: {id: string}) => Promise<void>} confirmMessage tells the sender that the message has arrived. */
async function confirmMessage({ id }) {
  read.add(id)
  await post('inbox/accept', { id }).catch(error => {
    if (error.key === 'error.no_offer') return // another tab was faster
    ended.add(id) // the notice stays, without a further try
    read.delete(id)
    throw error
  })
}

// moving updates the progress of accepted offers from the list of all transfers.
export function moving({ transfers }) {
  coming = transfers.filter(one => one.direction === 'down')
  if (offers.some(isComing)) draw()
}

const taken = new Set() // offers accepted in this tab while it did not show the transfers, until the user dismisses their notice
const isComing = o => taken.has(o.id) && o.state === 'accepted' && o.items?.length > 0
const read = new Set() // messages that need no notice any more
const ended = new Set() // messages in `read` whose offers were removed
const isMessage = o => o.text && !read.has(o.id) && (o.state === 'accepted' || o.state === 'delivered')

const shownMax = 5 // number of notices

// draw shows the notices: offers that wait for an answer or are being downloaded, and
// messages until the user dismisses them.
function draw() {
  for (const o of offers) if (o.alias) setAlias(o.from, visible(o.alias))
  const asking = offers.filter(o => o.state === 'waiting' && !read.has(o.id))
  const shown = [...asking, ...offers.filter(o => isMessage(o) || isComing(o) && !isShown('send'))]
  $('inbox-list').hidden = !shown.length
  keyed($('inbox-list'), shown.slice(0, shownMax), o => o.id, makeNotice)
  const more = shown.length - shownMax
  setText($('inbox-more'), more > 0 ? t.moreOffers(more) : '')
  setText($('inbox-n'), asking.length ? t.offersWaiting(asking.length) : '')
  attention.ask('offers', asking.map(o => ({ id: o.id, text: who(o.from) + ' ' + t.sendsYou + ' ' + title(o, t.aMessage) })))
}

function makeNotice(o) {
  const from = h('span') // who isolates right-to-left names
  const meta = h('p', { class: 'meta' })
  const bar = h('progress', { max: 1, 'aria-label': title(o, t.aMessage) })
  const room = makeRoomWarning(() => o.state === 'waiting' && o.items?.length ? o.size || 1 : 0) // the size grows while the sender reads
  const invites = !o.items?.length && isInvitation(o.text)
  const take = async more => {
    if (invites && !await offerToJoinGroup(o.text)) return
    if (isShown('send')) makeRoom()
    else taken.add(o.id)
    if (!o.items?.length) read.add(o.id)
    await post('inbox/accept', { id: o.id, ...more })
  }
  const accept = button(invites ? t.join : t.accept, '', () => take())
  accept.classList.add('main')
  const icon = o.items?.length ? fileIcon(o.items[0]) : makeRowIcon('message')
  const look = () => showOffer(title(o, t.aMessage), o, only => take({ only }))
  const thumbnails = Object.assign(button(makeThumbnails(o), t.lookInsideThing(title(o, t.aMessage)), look), { className: 'look', title: t.lookInside })
  const menu = makeMenu(title(o, t.aMessage), () => listActions(o, take, look))
  let files = ''
  countFiles(o).then(text => {
    files = text
    if (text) draw()
  })
  const move = makeMover(() => o.id, () => title(o, t.aMessage))
  const decline = button(t.decline, '', () => post('inbox/decline', { id: o.id }))
  const cross = remover(title(o, t.aMessage), async () => {
    if (o.state === 'waiting') await confirmMessage(o)
    read.add(o.id)
    taken.delete(o.id)
    moveMessagesToList()
  })
  const text = !(invites && o.state === 'waiting') && o.text
  return {
    element: h('li', {}, h('div', { class: 'item' }, icon, thumbnails, h('div', { class: 'text' }, h('p', {}, h('strong', {}, from), ' ' + t.sendsYou + ' ', h('bdi', {}, title(o, t.aMessage))), bar, meta, room),
      h('div', { class: 'acts' }, text && messageCopier(text), accept, decline, move.element, menu)), text && messageBox(text), cross),
    update(now) {
      o = now
      const asks = o.state === 'waiting' && !isOnlyMessage(o)
      const load = isComing(o) && coming.find(down => down.offer === o.id)
      setText(from, who(o.from))
      setText(meta, load?.obstacle ? said(load.obstacle) : isComing(o) ? t.receiving(load?.total ? Math.floor(100 * load.done / load.total) : 0)
        : [files, o.items?.length ? size(o.size) + ' · ' + t.savedIn(here.folder) : '', petname(o.from) === undefined ? t.notAContact : ''].filter(Boolean).join(' · '))
      bar.hidden = !isComing(o)
      bar.value = load?.total ? load.done / load.total : 0
      icon.hidden = asks && canLookInside(o)
      thumbnails.hidden = !icon.hidden
      accept.hidden = decline.hidden = !asks
      menu.hidden = !asks || invites
      showRemover(cross, !asks)
      move.update(load || undefined)
      if (!invites) accept.setAttribute('aria-label', t.acceptThing(title(o, t.aMessage), who(o.from)))
      decline.setAttribute('aria-label', t.declineThing(title(o, t.aMessage), who(o.from)))
    },
  }
}

/** @type {(offer: any) => boolean} */
function canLookInside({ items: [first] = [], count, sealed }) {
  return !!first && !sealed && (count > 1 || first.kind === 'dir' || isViewable(first.name))
}

const thumbnailsMax = 4

/** @type {(offer: any) => HTMLElement[]} A stranger's pictures need a click, so they get only one icon. */
function makeThumbnails({ id, from, items = [] }) {
  const pictures = petname(from) === undefined ? [] : items.filter(item => isPicture(item.name))
  if (!pictures.length) return items.slice(0, 1).map(item => fileIcon(item))
  return pictures.slice(0, thumbnailsMax).map(item => fileIcon(item, () => offeredThumbnail(id, item.name)))
}

/**
 * listActions returns the menu of an offer that waits. Only contacts and devices nearby can be accepted always: another sender
 * may be a browser, which has no words to compare.
 * @param {any} o
 * @param {(more: object) => Promise<void>} accept
 * @param {() => void} look
 */
const listActions = (o, accept, look) => [
  canLookInside(o) && button(t.lookInside, '', look),
  button(t.saveElsewhere, '', async () => {
    const dir = await browseElsewhere(title(o))
    if (dir) await accept({ dir })
  }),
  devices().some(device => device.peer === o.from) && button(t.acceptAlways(who(o.from)), '', async () => {
    if (petname(o.from) === undefined && !await trust(o.from, who(o.from))) return
    await accept({ always: true })
    await loadNames()
  }),
  notifier,
]

/**
 * countFiles says how many files an offer has. It returns '' for a single file, and if the sender does not tell.
 * @param {{ id: string, state: string, count: number, items?: { kind: string }[] }} offer
 */
async function countFiles({ id, state, count, items }) {
  if (state !== 'waiting' || !items?.length) return ''
  if (items.length === count && items.every(item => item.kind !== 'dir')) return count > 1 ? t.files(count) : ''
  const tree = await one('inbox/files', { id }).catch(() => undefined)
  return tree ? (tree.more ? '> ' : '') + t.files(tree.files.filter(file => file.kind !== 'dir').length) : ''
}
