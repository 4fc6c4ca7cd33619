// Lists the contacts and the devices on the local network, with their shares. Their texts come from
// other peers, so they may be false.

import { one } from './api.js'
import { avatar } from './avatar.js'
import { areNeighborsKnown, devices } from './devices.js'
import { $, act, button, h, pages, setText, showFilter } from './dom.js'
import { follower, publisherOf } from './followed.js'
import { opener } from './here.js'
import { t } from './lang.js'
import * as names from './names.js'
import { chooseFor } from './send.js'
import { showFolder, thumbnail } from './pictures.js'
import { accepted, size, visible, who } from './text.js'
import { get } from './transfers.js'
import { saidIn } from './words.js'

const sharesFirst = 5 // shares of each peer, until the user asks for more

export function start() { $('people-filter').addEventListener('input', draw) }

export async function shown() {
  draw()
  if (!$('own-words').textContent) setText($('own-words'), (await one('device')).words.join(' '))
}

export function draw() {
  const all = devices()
  const near = all.filter(device => device.neighbor).length
  $('neighbors').hidden = !near
  setText($('neighbors'), near ? String(near) : '')
  $('neighbors').setAttribute('aria-label', t.devices(near))
  if ($('people').hidden) return
  showFilter($('people-filter'), all.length)
  const filter = $('people-filter').value.trim().toLowerCase()
  const has = text => text.toLowerCase().includes(filter)
  const some = all.filter(({ name, neighbor }) => has(name) || neighbor && (has(neighbor.name) || neighbor.first.some(s => has(s.name))))
  const none = all.length ? t.nobodyOfThatName : t.nobodyNearby
  pages($('people-list'), some, device => device.peer, makeCard, areNeighborsKnown() ? none : '', draw, 30)
}

function makeCard(device) {
  const { peer } = device
  const name = h('bdi')
  const tag = h('span', { class: 'tag ok' }, t.contact)
  const meta = h('p', { class: 'meta' })
  const shares = h('ul', { class: 'inner' })
  const called = () => device.name ? who(peer) : t.deviceCalled(who(peer))
  const send = button(t.sendDots, '', () => chooseFor({ to: peer }))
  const trust = button('', '', () => device.contact ? names.untrust(peer, called()) : names.trust(peer, called()))
  const block = button(t.block, '', () => names.block(peer, called()))
  const tick = h('input', { type: 'checkbox', onchange: act(() => names.setAccepting(peer, tick.checked).finally(draw)) })
  const accepts = h('label', { class: 'check' }, tick, t.acceptWithoutAsking)
  send.className = 'main'
  block.className = 'plain'
  const drawShares = () => pages(shares, device.neighbor?.first ?? [], s => s.id + ' ' + s.name, s => makeShare(device.neighbor, s), '', drawShares, sharesFirst)
  return {
    element: h('li', { class: 'card' }, h('div', { class: 'item' }, avatar(peer),
      h('div', { class: 'text' }, h('h3', {}, name, tag), meta), h('div', { class: 'acts' }, send, trust, block)), accepts, h('div', {}, shares)),
    update(now) {
      device = now
      const n = device.neighbor
      const label = called()
      setText(name, label)
      tag.hidden = !device.contact
      tick.checked = accepted.has(peer)
      tick.disabled = accepted.get(peer) === 'setting'
      tick.setAttribute('aria-label', t.onThing(t.acceptWithoutAsking, label))
      accepts.title = tick.disabled ? t.lockedAtStart('inbox') : ''
      accepts.hidden = !device.contact && !tick.checked
      send.setAttribute('aria-label', t.onThing(t.sendDots, label))
      setText(trust, device.contact ? t.remove : t.saveAsContact)
      trust.className = device.contact ? 'plain' : ''
      trust.setAttribute('aria-label', device.contact ? t.removeContact(label) : t.saveAsContactThing(label))
      block.setAttribute('aria-label', t.blockThing(label))
      const absence = areNeighborsKnown() ? t.notNearby : ''
      setText(meta, !n ? absence : [t.isNearby, n.name && n.name !== device.name && t.callsItself(visible(n.name)),
        n.problem ? saidIn(n, 'problem') : n.first.length && t.sharesNewest(n.shares, n.shares > n.first.length && n.first.length)].filter(Boolean).join(' · '))
      meta.classList.toggle('bad', !!n?.problem)
      shares.setAttribute('aria-label', t.sharesOf(label))
      shares.hidden = !n?.first.length
      drawShares()
    },
  }
}

function makeShare(n, s) {
  const name = visible(s.name)
  const thing = { id: s.id, name: s.name, kind: s.kind, peer: n.peer }
  const receive = request => get({ ...request, peers: n.addrs.slice(0, 4) })
  const follow = s.kind === 'dir' && publisherOf([s.publisher]) && follower(s.name, () => s.publisher)
  return {
    element: h('li', { class: 'item' }, thumbnail(thing),
      h('div', { class: 'text' }, h('bdi', {}, name), ' ', h('span', { class: 'quiet' }, size(s.size)),
        s.note && h('p', { class: 'meta note', dir: 'auto' }, visible(s.note))),
      h('div', { class: 'acts' },
        button(t.receive, t.receiveFrom(name, visible(n.name)), () => receive({ what: s.id, name: s.name })), follow,
        s.kind === 'dir' ? button(t.lookInside, t.lookInsideThing(name), () => showFolder(thing, receive, n.addrs[0])) : opener(s, name))),
    update(now) { if (follow) follow.hidden = now.watched === false },
  }
}
