// Notices about offers to this device. Their texts come from other peers, so they may be
// false.

import * as attention from './attention.js'
import { one, post } from './api.js'
import { $, alarm, button, copier, h, keyed, setText } from './dom.js'
import { fileIcon, isPicture } from './folderview-icon.js'
import { here } from './here.js'
import { offerToJoinGroup } from './invitations.js'
import { t } from './lang.js'
import { makeRoom } from './now.js'
import { title } from './offers.js'
import { offeredThumbnail, showOffer } from './pictures.js'
import { isShown } from './places.js'
import { isInvitation, petname, setAlias, size, visible, visibleText, who } from './text.js'

let offers = []
let coming = [] // downloads

export function start() { attention.offer($('notify')) }

export function update(now) {
  offers = now.offers
  for (const o of offers) { // after accepting a message without files, remove its offer; the sender has already been notified
    if (!read.has(o.id) || o.state !== 'delivered' || ended.has(o.id)) continue
    ended.add(o.id)
    post('inbox/decline', { id: o.id }).catch(alarm)
  }
  draw()
}

// moving updates the progress of accepted offers from the list of all transfers.
export function moving({ transfers }) {
  coming = transfers.filter(one => one.direction === 'down')
  if (offers.some(isComing)) draw()
}

const taken = new Set() // offers accepted in this tab while it did not show the transfers, until the user dismisses their notice
const isComing = o => taken.has(o.id) && o.state === 'accepted' && o.items?.length > 0
const read = new Set() // messages without files that were accepted in this tab
const ended = new Set() // messages in `read` whose offers were removed
const isMessage = o => o.text && !read.has(o.id) && (o.state === 'accepted' || o.state === 'delivered')

const shownMax = 5 // number of notices

// draw shows the notices: offers that wait for an answer or are being downloaded, and
// messages until the user dismisses them.
function draw() {
  for (const o of offers) if (o.alias) setAlias(o.from, visible(o.alias))
  const asking = offers.filter(o => o.state === 'waiting')
  const shown = [...asking, ...offers.filter(o => isMessage(o) || isComing(o))]
  $('inbox-list').hidden = !shown.length
  keyed($('inbox-list'), shown.slice(0, shownMax), o => o.id, makeNotice)
  const more = shown.length - shownMax
  setText($('inbox-more'), more > 0 ? t.moreOffers(more) : '')
  setText($('inbox-n'), asking.length ? t.offersWaiting(asking.length) : '')
  $('notify').parentElement.hidden = !asking.length
  attention.ask('offers', asking.map(o => ({ id: o.id, text: who(o.from) + ' ' + t.sendsYou + ' ' + title(o, t.aMessage) })))
}

function makeNotice(o) {
  const from = h('span') // who isolates right-to-left names
  const meta = h('p', { class: 'meta' })
  const bar = h('progress', { max: 1, 'aria-label': title(o, t.aMessage) })
  const invites = !o.items?.length && isInvitation(o.text)
  const take = more => async () => {
    if (invites && !await offerToJoinGroup(o.text)) return
    if (isShown('send')) makeRoom()
    else taken.add(o.id)
    if (!o.items?.length) read.add(o.id)
    await post('inbox/accept', { id: o.id, ...more })
  }
  const accept = button(o.items?.length ? t.accept : invites ? t.join : t.gotIt, '', take())
  accept.classList.add('main')
  const first = o.items?.[0]
  const icon = first && fileIcon(first, () => petname(o.from) !== undefined && offeredThumbnail(o.id, first.name) || undefined) // a stranger's picture needs a click
  const look = button(t.lookInside, t.lookInsideThing(title(o, t.aMessage)), () => showOffer(title(o, t.aMessage), o, only => take({ only })()))
  let files = ''
  countFiles(o).then(text => {
    files = text
    if (text) draw()
  })
  const always = button('', '', take({ always: true }))
  always.className = 'plain'
  const decline = button('', '', async () => {
    if (!isComing(o)) await post('inbox/decline', { id: o.id })
    taken.delete(o.id)
    draw()
  })
  return {
    element: h('li', {}, h('div', { class: 'item' }, icon, h('div', { class: 'text' }, h('p', {}, h('strong', {}, from), ' ' + t.sendsYou + ' ', h('bdi', {}, title(o, t.aMessage))), bar, meta),
      h('div', { class: 'acts' }, accept, look, decline, always)), o.text && !(invites && o.state === 'waiting') && messageBox(o.text)),
    update(now) {
      o = now
      const asks = o.state === 'waiting'
      const load = isComing(o) && coming.find(down => down.what === o.items[0].name || down.name?.startsWith(o.items[0].name))
      setText(from, who(o.from))
      setText(meta, isComing(o) ? t.receiving(load?.total ? Math.floor(100 * load.done / load.total) : 0)
        : [files, o.items?.length ? size(o.size) + ' · ' + t.savedIn(here.folder) : '', petname(o.from) === undefined ? t.notAContact : ''].filter(Boolean).join(' · '))
      bar.hidden = !isComing(o)
      bar.value = load?.total ? load.done / load.total : 0
      look.hidden = !asks || !first || !!o.sealed || o.count === 1 && first.kind !== 'dir' && !isPicture(first.name)
      accept.hidden = !asks
      always.hidden = !asks || !o.items?.length // a message is already complete
      decline.hidden = asks && !o.items?.length && !invites // the user has read it already
      setText(always, t.acceptAlways(who(o.from)))
      setText(decline, asks ? t.decline : t.dismiss)
      if (!invites) accept.setAttribute('aria-label', (o.items?.length ? t.acceptThing : t.gotItFrom)(title(o, t.aMessage), who(o.from)))
      decline.setAttribute('aria-label', (asks ? t.declineThing : t.dismissFrom)(title(o, t.aMessage), who(o.from)))
    },
  }
}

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

// messageBox shows a message and a button that copies the visible text.
export function messageBox(text) {
  const seen = visibleText(text)
  return h('div', { class: 'sent-text' },
    h('div', { class: 'text-box', tabindex: 0, role: 'group', 'aria-label': t.theMessage, dir: 'auto' }, seen),
    copier(seen, t.messageCopied, t.copy, t.copyMessage))
}
