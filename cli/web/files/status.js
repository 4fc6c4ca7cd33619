// Section for the state of this peer.

import { list, one, post } from './api.js'
import { $, act, alarm, h, setText, tell } from './dom.js'
import { t } from './lang.js'
import { size, span } from './text.js'
import { said, titleOf } from './words.js'

const megabyte = 1e6

export function start() {
  $('limits').addEventListener('submit', act(async event => {
    const form = event.target
    const bytes = field => Math.round((Number(field.value) || 0) * megabyte)
    await post('limits', { max_up: bytes(form.up), max_down: bytes(form.down) })
    tell(t.limitsSet)
  }))
  $('ipfs').addEventListener('change', act(async event => {
    const input = event.target
    try {
      const { on, next } = await post('ipfs', input.checked ? { on: true, now: true } : { on: false })
      tell(on !== next ? t.afterRestart : on ? t.findable : t.unchanged)
    } catch (error) {
      input.checked = !input.checked
      throw error
    }
  }))
  $('examine').addEventListener('click', act(examine))
  $('logout').addEventListener('click', act(async () => {
    await post('logout')
    location.replace('/')
  }))
}

export async function shown() {
  try {
    const [now, limits, ipfs] = await Promise.all([one('status'), post('limits'), post('ipfs')])
    $('ipfs').elements.on.checked = ipfs.next
    setText($('status-now'), t.statusNow(now.neighbors))
    const facts = [
      [t.name, now.alias], [t.shares, t.sharesAndSize(now.shares, size(now.bytes))],
      [t.connections, t.devices(now.peers)], [t.nearby, t.devices(now.neighbors)],
      [t.ipfsNetwork, now.ipfs ? t.ipfsServers(now.ipfs_peers) : ''],
      [t.contacts, t.contactsAndMore(now.trusted, now.choices, now.blocked)],
      [t.savesIn, now.folder], [t.dataIn, now.home], [t.cache, t.ofTotal(size(now.cache), size(now.cache_max))],
      [t.runningFor, span((Date.now() - new Date(now.since)) / 1000)], [t.version, now.version],
      [t.deviceID, now.peer_id], [t.addresses, now.addrs.join('\n')],
    ]
    $('status-list').replaceChildren(...facts.filter(([, v]) => v).flatMap(([k, v]) => [h('dt', {}, k), h('dd', {}, v)]))
    for (const [field, value] of [['up', limits.max_up], ['down', limits.max_down]]) {
      const input = $('limits').elements[field]
      if (document.activeElement !== input) input.value = value ? String(+(value / megabyte).toFixed(3)) : ''
    }
  } catch (error) {
    alarm(error)
  }
}

async function examine() {
  const rows = $('findings')
  rows.replaceChildren(h('li', { class: 'none' }, t.checking))
  const found = []
  let problems = 0
  for await (const f of list('doctor')) {
    if (f.state === 'fail') problems++
    found.push(h('li', {}, h('h3', {}, titleOf(f), h('span', { class: 'tag ' + (f.untested ? '' : { ok: 'ok', warn: 'warn', fail: 'bad' }[f.state]) }, f.untested ? t.notTested : t.findings[f.state])),
      h('p', { class: 'meta' }, said(f))))
  }
  rows.replaceChildren(h('li', {}, h('strong', {}, t.problemsFound(problems))), ...found)
}
