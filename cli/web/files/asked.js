// Links with which others send files to this device. The files then appear in the transfers.

import { post, remove } from './api.js'
import { $, act, button, h, keyed, setText, tell } from './dom.js'
import { t } from './lang.js'
import { field, picture } from './links.js'
import { clock, visible } from './text.js'
import { said } from './words.js'

let folder = ''
export function known(now) { folder = now.folder }

export function start() {
  $('ask').addEventListener('click', act(async () => {
    if (!folder) throw new Error(t.noFolderToSave)
    await post('receive', { ask: true, dir: folder, detached: true }, line => line.event === 'warning' && tell(said(line)))
  }))
}

export function update({ offers }) {
  const open = offers.filter(o => o.receive && (o.state === 'waiting' || o.state === 'locked'))
  keyed($('asked'), open.toReversed(), o => o.id, makeRow)
}

function makeRow(o) {
  const state = h('p', { class: 'meta', role: 'status' })
  const give = h('div', { class: 'give' })
  const end = button(t.cancel, t.endRequest, async () => {
    await remove('offers', { id: o.id })
    tell(t.requestEnded)
  })
  return {
    element: h('li', {}, h('div', { class: 'item' },
      h('div', { class: 'text' }, h('p', { class: 'title' }, t.filesForYou), state), h('div', { class: 'acts' }, end)), give),
    update(now) {
      o = now
      const locked = o.state === 'locked'
      setText(state, locked ? t.lockedRequest : [t.untilTime(clock(o.expires)), t.savesInto(visible(o.dir)), o.tries && t.wrongCodes(o.tries)].filter(Boolean).join(' · '))
      end.hidden = locked
      if (locked || !o.web_link) give.replaceChildren()
      else if (!give.childElementCount) give.append(...show(o.web_link))
    },
  }
}

const show = link => [
  h('div', {}, h('p', { class: 'quiet' }, t.sendHere, link.startsWith('http:') && ' ' + t.linkOnlyNearby), field(link, t.pageLink)),
  h('figure', {}, picture(link, t.phoneQR)),
]
