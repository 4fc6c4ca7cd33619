// Makes new shares: from copies of the files that the user drops or chooses, or from a folder or file of
// the peer's computer. Existing shares are in shares.js.

import { post, remove } from './api.js'
import { makeAudience } from './audience.js'
import { browse } from './browse.js'
import { $, alarm, ask, button, h, remover, tell } from './dom.js'
import { chooser, copyIn, missing, things, title, working } from './files.js'
import { t } from './lang.js'
import { rememberAudience } from './lastaudience.js'
import * as library from './library.js'
import { field, showLink } from './links.js'
import { findShared } from './sharedalready.js'
import { visible } from './text.js'
import { said } from './words.js'

let audience // of new shares
let newest = '' // path of the share whose link is shown
let known = [] // the shares
let audienceLoaded // resolves when the list shows the last choice

export function start() {
  audience = makeAudience({ unlisted: true, by_link: true })
  $('audience').append(audience.element)
  audienceLoaded = rememberAudience(audience).catch(alarm)
  chooser('share', take, shareInPlace)
  library.follow('shares', shares => {
    const hasNewest = () => known.some(share => share.path === newest)
    const had = hasNewest()
    known = shares.filter(share => !share.kept && !share.download)
    if (had && !hasNewest()) $('just-shared').replaceChildren()
  })
}

export const drawAudience = () => audience.draw()

// take copies dropped or chosen files into the folder and shares the copies.
export async function take(dropped) {
  await audienceLoaded
  const terms = { scope: audience.readScope(), if_restricted: 'refuse', refuse_taken_name: true } // read it now, because the user may change it for the next files
  let some = await things($('sharing'), dropped)
  const again = await findSharedInRow(some)
  if (!again) return
  if (again.length && !await ask(t.shareTwice(title(again), again.length), t.shareTwiceMeans, t.shareTwiceYes)) {
    some = some.filter(thing => !again.includes(thing))
  }
  if (some.length) await shareAll(some, terms)
}

// findSharedInRow shows a row while the peer compares the things with its shares. It returns nothing if the user cancels that.
async function findSharedInRow(things) {
  if (!things.length) return []
  const stop = new AbortController()
  const row = working($('sharing'), title(things), () => stop.abort())
  try {
    return await findShared(things, stop.signal)
  } catch (error) {
    if (!stop.signal.aborted) throw error
  } finally {
    row.end()
  }
}

let turn = Promise.resolve() // earlier tasks, which must end first, because parallel ones would use up the browser's connections

function shareAll(things, terms) {
  const stop = new AbortController()
  const row = working($('sharing'), title(things), () => {
    stop.abort()
    row.end()
  })
  return turn = turn.catch(alarm).then(() => run(things, terms, row, stop.signal))
}

// run shares each thing as soon as it is copied. Things that are ready at the same time
// share one request.
async function run(things, terms, row, signal) {
  const failed = []
  const ready = []
  const ended = [] // things that were copied before the user cancelled
  let shared = 0
  let sharing = Promise.resolve()
  const share = async () => {
    const now = new Map(ready.splice(0, togetherMax).map(thing => [thing.root, thing]))
    const settle = (thing, error) => {
      now.delete(thing.root)
      if (error) failed.push({ name: thing.name, error })
      else if (thing.files.every(f => f.copied)) thing.shared = true
      if (!error) shared++
    }
    try {
      if (things.length === 1 && now.size) {
        const added = await add({ path: things[0].root, ...terms }, row, signal)
        if (!added) return
        showNew(added)
        settle(things[0])
      } else if (now.size) {
        await post('shares/many', { paths: [...now.keys()], ...terms }, line => {
          if (line.event === 'warning') tell(said(line))
          if (line.event === 'outcome' && !consents[line.error?.kind]) settle(now.get(line.path), line.error)
        }, signal)
        for (const thing of [...now.values()]) { // they need the user's consent
          if (await add({ path: thing.root, ...terms }, row, signal)) settle(thing)
          else now.delete(thing.root)
        }
      }
    } catch (error) {
      if (signal.aborted) ended.push(...now.values())
      else for (const thing of now.values()) settle(thing, error)
    }
  }
  try {
    failed.push(...await copyIn(things, row, signal, thing => {
      if (thing.root) ready.push(thing)
      sharing = sharing.then(share)
    }))
  } catch (error) {
    alarm(error)
  }
  await sharing
  for (const thing of ended) await remove('shares', { what: thing.root }).catch(() => {}) // it may already be shared
  if (signal.aborted) {
    if (ended.length) tell(t.cancelledShare(title(ended), ended.length, visible(ended[0].root)))
    return
  }
  if (shared && things.length > 1) tell(shared < things.length ? t.someShared(shared, things.length) : t.allShared(title(things)))
  if (failed.length) row.fail(missing(failed), failed, () => shareAll(things.filter(thing => !thing.shared), terms))
  else row.end()
}

/** @type {Record<string, object>} for each kind of refusal, the fields of a request to which the user has agreed */
const consents = {
  drops_restrictions: { drop_restrictions: true },
  not_served_here: { extend_here: true },
  name_taken: { refuse_taken_name: undefined }
}

const togetherMax = 100 // paths per request

// shareInPlace shares a folder or a file of the peer's computer without a copy.
async function shareInPlace() {
  await audienceLoaded
  const scope = audience.readScope()
  const watch = h('input', { type: 'checkbox', name: 'watch', checked: true })
  const chosen = await browse(t.chooseToShare, { files: true, options: h('label', { class: 'check' }, watch, t.keepUpToDate) })
  if (!chosen) return
  const added = await addPath({ path: chosen.path, scope, watch: watch.checked, if_restricted: 'refuse', refuse_taken_name: true }, visible(chosen.name))
  if (added) showNew(added)
}

// addPath shares a path, and shows the progress meanwhile.
export async function addPath(request, name) {
  const stop = new AbortController()
  const row = working($('sharing'), name, () => stop.abort())
  try {
    return await add(request, row, stop.signal)
  } finally {
    row.end()
  }
}

// add shares a path. If the request refuses to drop restrictions or to take a name, add asks the user, and returns nothing
// after a no.
async function add(request, row, signal) {
  try {
    return await post('shares', request, line => {
      if (line.event === 'progress') row.at(t.reading, line.done, line.total)
      if (line.event === 'warning') tell(said(line))
    }, signal)
  } catch (error) {
    const agreed = consents[error.kind]
    if (!agreed) throw error
    if (await ask(t.shareAnywayAsk(visible(request.path)), said(error), t.shareAnyway)) return add({ ...request, ...agreed }, row, signal)
  }
}

// showNew shows the link of the newest share, so that the user can pass it on.
export function showNew(share) {
  const name = visible(share.name)
  newest = share.path
  const forSome = !!share.scope?.to
  const dismiss = remover(name, async () => notice.remove())
  const notice = h('div', { class: 'notice' }, h('div', { class: 'item short' }, h('p', { class: 'text title' }, t.isShared(name)), h('div', { class: 'acts' }, dismiss)),
    h('p', { class: 'quiet' }, forSome ? t.theyFindIt : t.giveLink), field(share.link, t.link),
    !!share.tunnels && h('p', { class: 'quiet' }, t.includedTunnels(share.tunnels.join(', '))),
    !!share.ambiguous_subnets && h('p', { class: 'quiet' }, t.ambiguousNetwork(share.ambiguous_subnets.join(', '))),
    !forSome && h('p', {}, button(t.forPhones, t.forPhonesThing(name), () => showLink(share))))
  $('just-shared').replaceChildren(notice)
  notice.scrollIntoView({ block: 'nearest' })
}
