// A few lines on the first page with the newest shares of the neighbors. deviceshares.js shows all. Their texts come from
// other peers, so they may be false.

import { devices } from './devices.js'
import { showShares } from './deviceshares.js'
import { $, button, h, keyed, setText } from './dom.js'
import { makeName } from './folderview-icon.js'
import { groupBy } from './groupby.js'
import { t } from './lang.js'
import * as library from './library.js'
import { showFolder } from './pictures.js'
import { go, isShown } from './places.js'
import { size, visible, who } from './text.js'
import { get, noteShown } from './transfers.js'

/** @typedef {{id: string, name: string, kind: string, size: number, peer: string, addrs: string[], rank: number}} Share rank is 0 for a device's newest */

const shownMax = 3

/** @returns {void} */
export function start() {
  library.follow('send', draw)
  $('nearby-all').addEventListener('click', showAll)
}

/** showAll opens the shares of a neighbor. If several have shares, the user first chooses one under People. */
function showAll() {
  const sharers = devices().filter(device => device.neighbor?.shares)
  if (sharers.length === 1) showShares(sharers[0], who(sharers[0].peer))
  else go('people')
}

/** draw leaves out what this device shares itself. The devices take turns, so that one can't displace the others. */
export function draw() {
  if (!isShown('send')) return
  const all = devices().flatMap(listShares).filter(share => !library.has(share.id)).sort((a, b) => a.rank - b.rank)
  const distinct = [...groupBy(all, share => share.id).values()].map(copies => copies[0])
  keyed($('nearby-list'), distinct.slice(0, shownMax), share => [share.peer, share.id, share.name].join(' '), makeRow)
  $('nearby').hidden = !distinct.length
}

/** @type {(device: {peer: string, neighbor?: {first: any[], addrs: string[]}}) => Share[]} */
const listShares = ({ peer, neighbor }) => neighbor?.first.map((share, rank) => ({ ...share, peer, addrs: neighbor.addrs, rank })) ?? []

/** @param {Share} share */
function makeRow(share) {
  const { id, kind, peer } = share
  const name = visible(share.name)
  const meta = h('span', { class: 'meta' })
  const receive = request => get({ ...request, peers: share.addrs.slice(0, 4) })
  const action = kind === 'dir' ? button(t.lookInside, '', () => showFolder({ id, name: share.name, kind, peer }, receive, share.addrs[0]))
    : button(t.receive, '', () => receive({ what: id, name: share.name }))
  action.className = 'plain'
  return {
    element: h('li', { class: 'item' }, h('p', { class: 'text' }, makeName(name), ' ', meta), h('div', { class: 'acts' }, action)),
    update(/** @type {Share} */ now) {
      share = now
      noteShown(share)
      setText(meta, t.fromAddress(who(peer)) + ' · ' + size(share.size))
      action.setAttribute('aria-label', t.onThing(action.textContent, name + ' ' + t.fromAddress(who(peer))))
    },
  }
}
