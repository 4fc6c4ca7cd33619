// Lists the contacts and the devices on the local network. Their texts come from other peers, so they may be false.

import { one } from './api.js'
import { avatar } from './avatar.js'
import { areNeighborsKnown, devices } from './devices.js'
import { showShares } from './deviceshares.js'
import { $, act, button, h, pages, setText, showFilter } from './dom.js'
import { t } from './lang.js'
import { makeMenu } from './menu.js'
import * as names from './names.js'
import { chooseFor } from './send.js'
import { accepted, visible, who } from './text.js'
import { saidIn } from './words.js'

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
  const some = all.filter(({ name, neighbor }) => has(name) || (neighbor && has(neighbor.name)))
  const none = all.length ? t.nobodyOfThatName : t.nobodyNearby
  pages($('people-list'), some, device => device.peer, makeCard, areNeighborsKnown() ? none : '', draw, 30)
}

function makeCard(device) {
  const { peer } = device
  const name = h('bdi')
  const tag = h('span', { class: 'tag ok' }, t.contact)
  const meta = h('p', { class: 'meta' })
  const called = () => device.name ? who(peer) : t.deviceCalled(who(peer))
  const send = button(t.sendDots, '', () => chooseFor({ to: peer }))
  const menu = makeMenu(called(), () => listActions(device, called()))
  const tick = h('input', { type: 'checkbox', onchange: act(() => names.setAccepting(peer, tick.checked).finally(draw)) })
  const accepts = h('label', { class: 'check' }, tick, t.acceptWithoutAsking)
  send.className = 'main'
  return {
    element: h('li', { class: 'card' }, h('div', { class: 'item device' }, avatar(peer),
      h('div', { class: 'text' }, h('h3', {}, name, tag), meta), h('div', { class: 'acts' }, send, menu)), accepts),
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
      menu.querySelector('.dots').setAttribute('aria-label', t.onThing(t.moreActions, label))
      const absence = areNeighborsKnown() ? t.notNearby : ''
      setText(meta, !n ? absence : [t.isNearby, n.name && n.name !== device.name && t.callsItself(visible(n.name)),
        n.problem ? saidIn(n, 'problem') : n.shares && t.shareCount(n.shares)].filter(Boolean).join(' · '))
      meta.classList.toggle('bad', !!n?.problem)
    },
  }
}

/**
 * listActions returns the entries of a device's menu.
 * @param {{peer: string, contact: boolean, neighbor?: {addrs: string[], shares?: number, problem?: string}}} device
 * @param {string} name
 * @returns {(HTMLElement | false)[]}
 */
function listActions(device, name) {
  const { peer, contact, neighbor } = device
  const mayShare = !neighbor || !!neighbor.shares || !!neighbor.problem // only a neighbor reports that it has none

  return [
    mayShare && button(t.seeShares, t.onThing(t.seeShares, name), () => showShares(device, name)),
    !contact && button(t.saveAsContact, t.saveAsContactThing(name), () => names.trust(peer, name)),
    contact && button(t.remove, t.removeContact(name), () => names.untrust(peer, name)),
    button(t.block, t.blockThing(name), () => names.block(peer, name)),
  ]
}
