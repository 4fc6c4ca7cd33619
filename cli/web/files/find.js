// Searches for files by the words in their names.

import { list } from './api.js'
import { $, button, h, pages, setText, show, soon } from './dom.js'
import { fileIcon } from './folderview-icon.js'
import { follower, publisherOf } from './followed.js'
import { opener } from './here.js'
import { t } from './lang.js'
import * as names from './names.js'
import { makeRoom } from './now.js'
import { showFolder } from './pictures.js'
import { petname, size, span, visible, who } from './text.js'
import { get } from './transfers.js'
import { said, saidIn } from './words.js'

let searching

export function start() {
  $('find-close').addEventListener('click', () => {
    closeResults()
    $('get').what.focus()
  })
}

export function closeResults() {
  searching?.abort()
  $('find').hidden = true
}

// With literal, words that may be a part of a code are searched for too.
export async function searchFor(words, literal = false) {
  searching?.abort()
  const mine = searching = new AbortController()
  const hits = new Map()
  const draw = () => pages($('found'), [...hits.values()], keyOf, makeHit, '', draw, 50)
  const later = soon(draw)
  draw()
  openResults()
  setText($('find-state'), t.searching)
  let ended
  const gaps = [] // what a search without a result could not search
  try {
    for await (const line of list('find', { q: words, literal: String(literal) }, mine.signal)) {
      if (line.event === 'searched') {
        ended = line
        hits.clear() // the final list follows, best results first
      }
      if (line.event === 'note' && line.key) gaps.push(said(line))
      if (line.event && line.event !== 'found') continue
      hits.set(keyOf(line), line)
      later()
    }
    draw()
    const why = saidIn(ended, 'why')
    setText($('find-state'), hits.size
      ? t.foundIn(hits.size, span(ended?.seconds ?? 0)) + (why ? t.maybeMore(why) : '')
      : t.nothingFound + (why ? t.maybeThere(why) : ' ' + t.searchAdvice))
  } catch (error) {
    if (mine.signal.aborted) return
    if (error.key === 'error.may_be_code') return offerToSearch(words, error)
    if (error.reason !== 'not_found' && error.kind !== 'unasked') {
      closeResults()
      throw error
    }
    const hasOwnText = error.kind === 'unasked' && !error.key?.startsWith('search.') // otherwise the gaps say it
    setText($('find-state'), hasOwnText ? said(error) : [t.nothingFound, ...gaps, t.searchAdvice].join(' '))
    if (error.similar) suggest(error.similar)
  }
}

// offerToSearch shows why the words were refused, with a button that searches for them.
export function offerToSearch(words, refusal) {
  pages($('found'), [], keyOf, makeHit, '', () => {}, 50)
  openResults()
  setText($('find-state'), said(refusal))
  $('find-state').append(' ', button(t.searchAnyway, '', () => searchFor(words, true)))
}

function openResults() {
  makeRoom()
  $('find').hidden = false
  $('find-h').focus()
}

/** @type {(hit: { id: string, inside?: { what: string } }) => string} */
const keyOf = hit => hit.inside?.what ?? hit.id

/** @type {(at: { folder: string, path: string }) => string} folderOf returns the folders above a result. */
const folderOf = at => [at.folder, ...at.path.split('/').slice(0, -1)].map(visible).join(' › ')

// suggest offers similar names if nothing was found.
function suggest(names) {
  $('find-state').append(' ', t.didYouMean, ' ', ...names.flatMap(name => [button(visible(name), '', () => searchFor($('get').what.value = name)), ' ']))
}

function makeHit(hit) {
  const name = visible(hit.name)
  const meta = h('p', { class: 'meta' })
  const mixed = h('span', { class: 'tag warn' })
  const publisher = () => publisherOf(hit.publishers ?? [])
  const follow = follower(hit.name, publisher, hit.id)
  const isSubfolder = hit.kind === 'dir' && !!hit.inside // it has no ID
  return {
    element: h('li', {}, h('div', { class: 'item' }, fileIcon(hit), // no thumbnail: a result may be from anyone
      h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name), mixed), meta),
      h('div', { class: 'acts' }, button(t.receive, t.receiveThing(name), () => get({ what: keyOf(hit), name: hit.name })), follow,
        !isSubfolder && (hit.kind === 'dir' ? button(t.lookInside, t.lookInsideThing(name), () => showFolder(hit, get)) : opener(hit, name)),
        !isSubfolder && Object.assign(button(t.details, t.detailsOf(name), () => details(hit, name)), { className: 'plain' })))),
    update(now) {
      hit = now
      const warnings = [hit.mixed && t.mixes(hit.mixed), hit.like && t.looksLike(visible(hit.like))].filter(Boolean)
      mixed.hidden = !warnings.length
      follow.hidden = hit.kind !== 'dir' || isSubfolder || hit.watched === false || !publisher()
      setText(mixed, warnings.join(', '))
      setText(meta, [!isSubfolder && size(hit.size), hit.inside && folderOf(hit.inside), hit.publishers?.length ? t.sharedBy(hit.publishers.slice(0, 2).map(who).join(', ')) : t.tiers[hit.tier] ?? '',
        hit.verified || hit.reachable ? t.canBeHad : t.noneAnswers].filter(Boolean).join(' · '))
    },
  }
}

// details shows the publishers of a search result, with buttons to save them as contacts or
// block them.
function details(hit, name) {
  const publishers = (hit.publishers ?? []).map(p => h('li', { class: 'item' },
    h('div', { class: 'text' }, who(p)),
    h('div', { class: 'acts' }, petname(p) === undefined && button(t.saveAsContact, t.saveAsContactThing(who(p)), () => names.trust(p, who(p))),
      button(t.block, t.blockThing(who(p)), () => names.block(p, who(p))))))
  show(name, h('p', { class: 'mono' }, hit.id),
    h('p', {}, [size(hit.size), t.tiers[hit.tier], ...(hit.where ?? []).map(visible)].filter(Boolean).join(' · ')),
    publishers.length && h('p', { class: 'quiet' }, t.whoSaysSo),
    h('ul', { class: 'inner', 'aria-label': t.publishers }, publishers),
    h('p', {}, button(t.blockThis, '', () => names.block(hit.id, name))))
}
