// Section for the peers on the local network and their shares. Their texts come from other
// peers, so they may be false.

import { $, alarm, button, h, opener, pages, setText, soon } from './dom.js'
import { follower, publisherOf } from './followed.js'
import { t } from './lang.js'
import { isBlocked, petname, setAlias, shortPeer, size, visible } from './text.js'
import { showInside } from './shares.js'
import { get } from './transfers.js'
import { saidIn } from './words.js'
import * as names from './names.js'

const here = new Map()
const sharesFirst = 5 // shares of each peer, until the user asks for more

export const clear = () => { here.clear(); draw() }

export const neighbors = () => [...here.values()]

export function update(n) {
  if (n.state === 'left') here.delete(n.peer)
  else here.set(n.peer, n)
  setAlias(n.peer, visible(n.name))
  draw()
}

export function start() {
  $('lan-filter').addEventListener('input', list)
  draw()
}

// shown draws the list, and draws it again after loading the contacts and blocks, which may
// have changed elsewhere.
export function shown() {
  list()
  names.shown().then(list).catch(alarm)
}

function list() {
  const filter = $('lan-filter').value.trim().toLowerCase()
  const has = text => text.toLowerCase().includes(filter)
  const all = [...here.values()].filter(n => !filter || has(n.name) || has(petname(n.peer) ?? '') || n.first.some(s => has(s.name)))
  all.sort((a, b) => order.compare(a.name, b.name) || (a.peer < b.peer ? -1 : 1))
  setText($('lan-n'), here.size ? t.devices(here.size) : '')
  pages($('lan-list'), all, n => n.peer, makeCard,
    here.size ? t.nobodyOfThatName : t.nobodyNearby, list, 30)
}

const order = new Intl.Collator()

const draw = soon(() => {
  $('neighbors').hidden = !here.size
  setText($('neighbors'), here.size ? String(here.size) : '')
  $('neighbors').setAttribute('aria-label', t.devices(here.size))
  if (!$('lan').hidden) list()
})

function makeCard(n) {
  const name = h('bdi')
  const meta = h('p', { class: 'meta' })
  const shares = h('ul', { class: 'inner' })
  const called = () => visible(petname(n.peer) ?? n.name) || t.deviceCalled(shortPeer(n.peer))
  const trust = button(t.saveAsContact, '', () => names.trust(n.peer, called()).then(list))
  const block = button('', '', () => (isBlocked(n.peer) ? names.unblock(n.peer) : names.block(n.peer, called())).then(list))
  const show = () => pages(shares, n.first, s => s.id + ' ' + s.name, s => makeShare(n, s), '', show, sharesFirst)
  return {
    element: h('li', { class: 'card' }, h('div', { class: 'item' },
      h('div', { class: 'text' }, h('h3', {}, name), meta), h('div', { class: 'acts' }, trust, block)), h('div', {}, shares)),
    update(now) {
      n = now
      setText(name, called())
      shares.setAttribute('aria-label', t.sharesOf(called()))
      trust.setAttribute('aria-label', t.saveAsContactThing(called()))
      const blocked = isBlocked(n.peer)
      trust.hidden = blocked || petname(n.peer) !== undefined
      setText(block, blocked ? t.unblock : t.block)
      block.setAttribute('aria-label', blocked ? t.unblockThing(called()) : t.blockThing(called()))
      const own = petname(n.peer) !== undefined && n.name ? t.callsItself(visible(n.name)) : ''
      setText(meta, [own, blocked ? t.isBlocked : n.problem ? saidIn(n, 'problem') : t.sharesNewest(n.shares, n.shares > n.first.length && n.first.length)].filter(Boolean).join(' · '))
      meta.classList.toggle('bad', blocked || !!n.problem)
      shares.hidden = blocked || !n.first.length
      show()
    },
  }
}

function makeShare(n, s) {
  const name = visible(s.name)
  return { element: h('li', { class: 'item' },
    h('div', { class: 'text' }, h('bdi', {}, name), ' ', h('span', { class: 'quiet' }, size(s.size)),
      s.note && h('p', { class: 'meta note', dir: 'auto' }, visible(s.note))),
    h('div', { class: 'acts' },
      opener(s.id, s.name, name),
      s.kind === 'dir' && button(t.lookInside, t.lookInsideThing(name), () => showInside(s.id, name, n.addrs[0])),
      s.kind === 'dir' && publisherOf([s.publisher]) && follower(s.name, () => s.publisher),
      button(t.receive, t.receiveFrom(name, visible(n.name)), () => get({ what: s.id, name: s.name, peers: n.addrs.slice(0, 4) })))) }
}
