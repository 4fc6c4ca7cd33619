// Technical details of this peer, and the list of its problems.

import { list, one } from './api.js'
import { $, act, h } from './dom.js'
import { t } from './lang.js'
import { size, span } from './text.js'
import { said, titleOf } from './words.js'

export function start() { $('examine').addEventListener('click', act(examine)) }

export async function shown() {
  const now = await one('status')
  const facts = [
    [t.name, now.alias], [t.shares, t.sharesAndSize(now.shares, size(now.bytes))],
    [t.connections, t.devices(now.peers)], [t.nearby, t.devices(now.neighbors)],
    [t.ipfsNetwork, now.ipfs ? t.ipfsServers(now.ipfs_peers) : ''],
    [t.contacts, t.contactsAndMore(now.trusted, now.choices, now.blocked)],
    [t.dataIn, now.home], [t.cache, t.ofTotal(size(now.cache), size(now.cache_max))],
    [t.runningFor, span((Date.now() - Date.parse(now.since)) / 1000)], [t.version, now.version],
    [t.deviceID, now.peer_id], [t.addresses, now.addrs.join('\n')],
  ]
  $('status-list').replaceChildren(...facts.filter(([, v]) => v).flatMap(([k, v]) => [h('dt', {}, k), h('dd', {}, v)]))
  const { findings = [] } = await one('status', { groups: true })
  $('problems').hidden = !findings.length
  $('problems').replaceChildren(...findings.map(makeFinding))
}

/** @param {{check: string, subject: string, state: string, message: string, key: string, untested?: boolean}} f */
function makeFinding(f) {
  const color = f.untested ? '' : { ok: 'ok', warn: 'warn', fail: 'bad' }[f.state]
  const tag = h('span', { class: 'tag ' + color }, f.untested ? t.notTested : t.findings[f.state])
  return h('li', {}, h('h3', {}, titleOf(f), tag), h('p', { class: 'meta' }, said(f)))
}

async function examine() {
  const rows = $('findings')
  rows.replaceChildren(h('li', { class: 'none' }, t.checking))
  const found = []
  let problems = 0
  for await (const f of list('doctor')) {
    if (f.state === 'fail') problems++
    found.push(makeFinding(f))
  }
  rows.replaceChildren(h('li', {}, h('strong', {}, t.problemsFound(problems))), ...found)
}
