// Folders of other devices and of groups that are kept up to date here.

import { post, remove } from './api.js'
import { $, button, h, keyed, setText, tell } from './dom.js'
import { fileIcon } from './folderview-icon.js'
import { here, revealer } from './here.js'
import { t } from './lang.js'
import { go } from './places.js'
import * as questions from './questions.js'
import { among, clock, petname, size, visible, who } from './text.js'
import { said, saidIn } from './words.js'

// publisherOf returns the publisher whose version of a folder can be kept up to date here:
// preferably a contact. It returns undefined for a folder of this device.
export function publisherOf(publishers) {
  return publishers.includes(here.id) ? undefined : publishers.find(p => petname(p) !== undefined) ?? publishers[0]
}

export function update({ dirs }) {
  $('followed-tab').classList.toggle('unused', !dirs.length)
  keyed($('followed-list'), dirs, dir => dir.dir, makeRow, t.nothingFollowed)
  questions.update('followed', dirs)
}

const source = dir => dir.group ? '@' + dir.group : dir.publisher

// follower returns a button that begins to keep a folder up to date. from returns its
// publisher: a peer ID, or @ and the name of a group. id is that of the share, because a publisher may have several with one name.
export function follower(name, from, id = undefined) {
  return button(t.follow, t.onThing(t.follow, visible(name)), async () => {
    await post('follow', { what: from() + '/' + name, id, detached: true })
    $('dialog').close() // the button may be in the folder view
    go('followed')
  })
}

const looks = { current: 'ok', asking: 'warn', withdrawn: 'warn', incomplete: 'warn' }

// describeFilesHere returns a sentence for each way in which files are not as their publisher has them.
function describeFilesHere(dir) {
  const kinds = [['doctor.follow_missing', dir.missing, dir.missing_paths], ['doctor.follow_damaged', dir.damaged, dir.damaged_paths],
    ['doctor.follow_edited', dir.edited, dir.edited_paths], ['doctor.follow_copies', dir.copies, dir.copy_paths],
    ['doctor.sync_kept', dir.kept, dir.kept_paths]]
  return kinds.filter(([, n]) => n).map(([key, n, paths]) => said({ key, values: { n, file: paths[0] } }))
}

function chooseState(dir) {
  if (dir.problem_key === 'followed.withdrawn') return 'withdrawn'
  if (dir.state !== 'current') return dir.state
  if (dir.missing || dir.damaged) return 'incomplete'
  return dir.problem ? 'waiting' : 'current' // its publisher has not confirmed that it is up to date
}

function makeRow(dir) {
  const name = visible(dir.name)
  const state = h('span', { class: 'tag' })
  const bar = h('progress', { max: 1, 'aria-label': name })
  const meta = h('p', { class: 'meta' })
  const problem = h('p', { role: 'status' })
  const stop = button('', '', async () => {
    await remove('follow', { dir: dir.dir })
    tell(t.notFollowed(name))
  })
  const allow = button(t.allow, t.onThing(t.allow, name), async () => {
    await post('follow', { dir: dir.dir, accept: true })
    stop.focus() // the button for the answer disappears
  })
  const filesHere = h('p', { class: 'meta' })
  const copies = h('ul', { class: 'inner' })
  const refetch = button(t.getMissing, t.onThing(t.getMissing, name), async () => {
    await post('follow', { dir: dir.dir, refetch: true, detached: true })
    stop.focus() // this button disappears
  })
  return {
    element: h('li', {}, h('div', { class: 'item' }, fileIcon({ kind: 'dir' }),
      h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name), state), bar, meta, problem, filesHere),
      h('div', { class: 'acts' }, revealer(() => dir.dir, name), refetch, stop, allow)), copies),
    update(now) {
      dir = now
      const asks = dir.state === 'asking'
      const { done = 0, total } = dir
      const shown = chooseState(dir)
      setText(state, t.followStates[shown] ?? shown)
      state.className = 'tag ' + (looks[shown] ?? '')
      bar.hidden = !total
      if (total) bar.value = done / total
      setText(meta, [t.sharedBy(dir.group ? among(source(dir)) : who(dir.publisher)), total ? t.ofTotal(size(done), size(total)) : '',
        ...dir.changed ? [t.files(dir.files), size(dir.size), t.lastChange(clock(dir.changed))] : [], visible(dir.dir)].filter(Boolean).join(' · '))
      problem.className = asks ? 'warn' : 'meta'
      setText(problem, !dir.problem ? '' : saidIn(dir, 'problem') + (asks ? ' ' + t.allowMeans : ''))
      setText(filesHere, describeFilesHere(dir).join(' '))
      filesHere.hidden = !filesHere.textContent
      copies.hidden = (dir.copies ?? 0) < 2 // the sentence names a single one
      keyed(copies, dir.copy_paths ?? [], file => file, file => ({ element: h('li', {}, h('bdi', {}, visible(file))) }))
      refetch.hidden = !dir.missing
      allow.hidden = !asks
      setText(stop, asks ? t.keepMine : t.stop)
      stop.setAttribute('aria-label', t.onThing(stop.textContent, name))
    },
  }
}
