// Section for searching by words.

import { list } from './api.js'
import { $, act, button, h, opener, pages, setText, show, soon } from './dom.js'
import { follower, publisherOf } from './followed.js'
import { t } from './lang.js'
import { petname, size, span, visible, who } from './text.js'
import { get } from './transfers.js'
import { saidIn } from './words.js'
import * as names from './names.js'

let searching

export function start() { $('search').addEventListener('submit', act(search)) }

async function search(event) {
  searching?.abort()
  const mine = searching = new AbortController()
  const hits = new Map()
  const draw = () => pages($('found'), [...hits.values()], hit => hit.id, makeHit, '', draw, 50)
  const later = soon(draw)
  draw()
  setText($('find-state'), t.searching)
  let ended
  try {
    for await (const line of list('find', { q: event.target.elements.q.value }, mine.signal)) {
      if (line.event === 'searched') {
        ended = line
        hits.clear() // the final list follows, best results first
      }
      if (line.event && line.event !== 'found') continue
      hits.set(line.id, line)
      later()
    }
    draw()
    const why = saidIn(ended, 'why')
    setText($('find-state'), hits.size
      ? t.foundIn(hits.size, span(ended?.seconds ?? 0)) + (why ? t.maybeMore(why) : '')
      : t.nothingFound + (why ? t.maybeThere(why) : ''))
  } catch (error) {
    setText($('find-state'), error.reason !== 'not_found' ? '' : t.nothingFound)
    if (error.reason !== 'not_found') throw error
    if (error.similar) suggest(error.similar)
  }
}

// suggest offers similar names if nothing was found.
function suggest(names) {
  $('find-state').append(' ', t.didYouMean, ' ', ...names.flatMap(name => [button(visible(name), '', () => {
    $('search').elements.q.value = name
    $('search').requestSubmit()
  }), ' ']))
}

function makeHit(hit) {
  const name = visible(hit.name)
  const meta = h('p', { class: 'meta' })
  const mixed = h('span', { class: 'tag warn' })
  const publisher = () => publisherOf(hit.publishers ?? [])
  const follow = follower(hit.name, publisher)
  return {
    element: h('li', {}, h('div', { class: 'item' },
      h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name), mixed), meta),
      h('div', { class: 'acts' }, opener(hit.id, hit.name, name),
        button(t.details, t.detailsOf(name), () => details(hit, name)), follow,
        button(t.receive, t.receiveThing(name), () => get({ what: hit.id, name: hit.name }))))),
    update(now) {
      hit = now
      const warnings = [hit.mixed && t.mixes(hit.mixed), hit.like && t.looksLike(visible(hit.like))].filter(Boolean)
      mixed.hidden = !warnings.length
      follow.hidden = hit.kind !== 'dir' || !publisher()
      setText(mixed, warnings.join(', '))
      setText(meta, [size(hit.size), hit.publishers?.length ? t.sharedBy(hit.publishers.slice(0, 2).map(who).join(', ')) : t.tiers[hit.tier] ?? '',
        hit.verified || hit.reachable ? t.canBeHad : t.noneAnswers].filter(Boolean).join(' · '))
    },
  }
}

// details shows the publishers of a search result, with buttons to save them as contacts or
// block them.
function details(hit, name) {
  const publishers = (hit.publishers ?? []).map(p => h('li', { class: 'item' },
    h('div', { class: 'text' }, who(p), h('p', { class: 'meta mono' }, p)),
    h('div', { class: 'acts' }, petname(p) === undefined && button(t.saveAsContact, t.saveAsContactThing(who(p)), () => names.trust(p, who(p))),
      button(t.block, t.blockThing(who(p)), () => names.block(p, who(p))))))
  show(name, h('p', { class: 'mono' }, hit.id),
    h('p', {}, [size(hit.size), t.tiers[hit.tier], ...(hit.where ?? []).map(visible)].filter(Boolean).join(' · ')),
    publishers.length && h('p', { class: 'quiet' }, t.whoSaysSo),
    h('ul', { class: 'inner', 'aria-label': t.publishers }, publishers),
    h('p', {}, button(t.blockThis, '', () => names.block(hit.id, name))))
}
