// Links with which others send files to this device. The files then appear in the transfers.

import { post, remove } from './api.js'
import { $, act, button, h, keyed, setText, tell } from './dom.js'
import { makeCodeFold, makeRowIcon } from './fold.js'
import { here } from './here.js'
import { t } from './lang.js'
import { field } from './links.js'
import { makeRoom } from './now.js'
import { makeQRButton } from './qr.js'
import { visible } from './text.js'
import { describeUses, makeLimitLifter, manyUses } from './uses.js'
import { said, saidIn } from './words.js'

let asking = false // the user waits for a new link
let before = new Set() // IDs of the links at that time

export function start() {
  $('ask').addEventListener('click', act(async () => {
    if (!here.folder) throw new Error(t.noFolderToSave)
    makeRoom()
    $('offers').before($('asked')) // the newest link is on top
    asking = true
    before = new Set($('asked').rows?.keys())
    await post('receive', { ask: true, senders: manyUses, dir: here.folder, detached: true }, line => line.event === 'warning' && tell(said(line)))
  }))
}

export function update({ offers }) {
  const open = offers.filter(o => o.receive && (o.state === 'waiting' || o.state === 'locked'))
  keyed($('asked'), open.toReversed(), o => o.id, makeRow)
  const row = open.length && $('asked').firstElementChild
  if (!asking || !row?.querySelector?.('input') || before.has(open.at(-1).id)) return
  asking = false
  row.scrollIntoView({ block: 'nearest' })
}

function makeRow(o) {
  const state = h('p', { class: 'meta', role: 'status' })
  const terms = h('p', { class: 'meta terms' })
  const give = h('div', { class: 'give' })
  const end = button(t.cancel, t.endRequest, () => remove('offers', { id: o.id }))
  const lifter = makeLimitLifter(o.id)
  const fold = makeCodeFold(o, t.filesForYou, [h('div', { class: 'text' }, h('h3', {}, t.filesForYou), state), h('div', { class: 'acts' }, end)])
  fold.toggle.append(makeRowIcon('request'))
  fold.body.append(terms, give, lifter.element)
  return {
    element: h('li', {}, fold.head, fold.body),
    update(now) {
      o = now
      const locked = o.state === 'locked'
      const [status, ...others] = listStates(o)
      setText(state, status)
      setText(terms, [...others, t.savesInto(visible(o.dir))].join('\n'))
      end.hidden = locked
      lifter.update(o)
      if (locked || !o.web_link) give.replaceChildren()
      else if (!give.childElementCount) give.append(...showLink(o.link || o.web_link))
    },
  }
}

/** @type {(o: any) => string[]} listStates returns the most urgent one first. */
function listStates(o) {
  if (o.state === 'locked') return [t.lockedRequest]
  if (!o.web_link) return [t.linkIsGone]
  return [saidIn(o, 'problem'), o.tries && t.wrongCodes(o.tries), describeUses(o)].filter(Boolean)
}

/** @type {(link: string) => HTMLElement[]} */
const showLink = link => [
  makeQRButton(t.filesForYou, link, t.sendHere),
  h('div', {},
    h('p', {}, t.savesWithoutAsking),
    field(link, t.pageLink),
    link.startsWith('http:') && h('p', { class: 'quiet' }, t.linkOnlyNearby)),
].filter(Boolean)
