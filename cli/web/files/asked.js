// Links with which others send files to this device. The files then appear in the transfers.

import { post, remove } from './api.js'
import { $, act, button, h, keyed, setText, tell } from './dom.js'
import { makeCodeFold, makeRowIcon } from './fold.js'
import { here } from './here.js'
import { t } from './lang.js'
import { field, picture } from './links.js'
import { makeRoom } from './now.js'
import { visible } from './text.js'
import { describeUses, makeLimitLifter, manyUses } from './uses.js'
import { said, saidIn } from './words.js'

let asking = false // the user waits for a new link
let before = new Set() // IDs of the links at that time

export function start() {
  $('ask').addEventListener('click', act(async () => {
    if (!here.folder) throw new Error(t.noFolderToSave)
    makeRoom()
    $('offers').before($('asked')) // the newest QR code is on top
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
  const give = h('div', { class: 'give' })
  const end = button(t.cancel, t.endRequest, () => remove('offers', { id: o.id }))
  const lifter = makeLimitLifter(o.id)
  const fold = makeCodeFold(o, t.filesForYou, [h('div', { class: 'text' }, h('h3', {}, t.filesForYou), state), h('div', { class: 'acts' }, end)])
  fold.toggle.append(makeRowIcon('request'))
  fold.body.append(give, h('p', { class: 'meta' }, t.savesInto(visible(o.dir))), lifter.element)
  return {
    element: h('li', {}, fold.head, fold.body),
    update(now) {
      o = now
      const locked = o.state === 'locked'
      setText(state, locked ? t.lockedRequest : !o.web_link ? t.linkIsGone : [describeUses(o), o.tries && t.wrongCodes(o.tries), saidIn(o, 'problem')].filter(Boolean).join(' · '))
      end.hidden = locked
      lifter.update(o)
      if (locked || !o.web_link) give.replaceChildren()
      else if (!give.childElementCount) give.append(...show(o.link || o.web_link))
    },
  }
}

const show = link => [
  picture(link, t.phoneQR),
  h('div', {}, h('p', {}, t.sendHere), field(link, t.pageLink), link.startsWith('http:') && h('p', { class: 'quiet' }, t.linkOnlyNearby)),
]
