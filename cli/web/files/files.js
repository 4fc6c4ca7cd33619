// Copies files that the user drops or chooses into the folder of the peer, because browsers
// reveal only the content of a file, not its path.

import { post, remove, upload } from './api.js'
import { $, act, alarm, button, h, remover, setText, tell } from './dom.js'
import { groupBy } from './groupby.js'
import { elsewhere } from './here.js'
import { t } from './lang.js'
import { takePastedFiles } from './paste.js'
import { size, visible } from './text.js'
import { said } from './words.js'

// Dropped or chosen files are passed on as a function that returns them. It calls its
// argument for each file, because reading a large folder takes a while.

// chooser sets up the buttons for choosing files and folders. It calls take with those that the browser
// has chosen, and inPlace to let the user choose among those of the peer's computer. If the browser runs on
// that computer, its folders need no copy.
export function chooser(name, take, inPlace) {
  $(`choose-${name}-there`).hidden = !elsewhere
  $(`choose-${name}-${elsewhere ? 'there' : 'folder'}`).addEventListener('click', act(inPlace))
  for (const kind of elsewhere ? ['files', 'folder'] : ['files']) {
    const input = $(`${name}-${kind}`)
    $(`choose-${name}-${kind}`).addEventListener('click', () => input.click())
    input.addEventListener('change', () => {
      const chosen = [...input.files].map(file => ({ file, path: file.webkitRelativePath || file.name }))
      input.value = ''
      take(() => chosen).catch(alarm)
    })
  }
}

// startDrop calls take with files that are dropped or pasted anywhere on the page, and with the element below them.
export function startDrop(take) {
  let inside = 0
  const over = on => document.body.classList.toggle('over', on)
  const hasFiles = event => event.dataTransfer?.types.includes('Files')
  document.addEventListener('dragenter', event => { if (hasFiles(event)) over(++inside > 0) })
  document.addEventListener('dragleave', event => { if (hasFiles(event)) over((inside -= 1) > 0) })
  document.addEventListener('dragover', event => { if (hasFiles(event)) event.preventDefault() })
  document.addEventListener('drop', event => {
    if (!hasFiles(event)) return
    event.preventDefault()
    over(inside = 0)
    // The entries are only available until this listener returns, so get all of them first.
    const entries = [...event.dataTransfer.items].map(item => item.webkitGetAsEntry()).filter(Boolean)
    take(async found => (await Promise.all(entries.map(entry => readDropped(entry, found)))).flat(), event.target).catch(alarm)
  })
  document.addEventListener('paste', event => {
    const files = document.querySelector('dialog[open]') ? [] : takePastedFiles(event)
    if (files.length) take(() => files.map(file => ({ file, path: file.name })), document.body).catch(alarm) // never the circle with the focus
  })
}

/** @type {(entry: FileSystemEntry, found: () => void) => Promise<any[]>} Each file keeps the entry, which can be read again. */
async function readDropped(entry, found) {
  const inside = await walk(entry, entry.name, found)
  return inside.every(f => f.isDir) ? [] : inside.map(file => ({ ...file, entry }))
}

// walk returns the files and the empty subfolders of a dropped entry. An unreadable file has an error instead of its
// content; the others are still processed.
async function walk(entry, path, found) {
  try {
    if (entry.isFile) {
      found()
      return [{ path, file: await new Promise((resolve, reject) => entry.file(resolve, reject)) }]
    }
    const reader = entry.createReader()
    const inside = []
    for (;;) {
      const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject))
      if (!some.length && !inside.length) return [{ path, file: new File([], entry.name), isDir: true }]
      if (!some.length) return (await Promise.all(inside)).flat()
      inside.push(...some.map(child => walk(child, path + '/' + child.name, found)))
    }
  } catch {
    return [{ path, file: new File([], entry.name), error: new Error(t.unreadable(visible(entry.name))) }]
  }
}

// things groups dropped files into single files and folders, as the user sees them.
// Meanwhile it shows the number of files in list.
export async function things(list, dropped) {
  const row = working(list, t.chosen)
  let count = 0
  const files = await dropped(() => row.say(t.filesFound(++count)))
  row.end()
  if (!files.length) tell(t.noFileInIt)
  const folders = groupBy(files.filter(f => f.path.includes('/')), f => f.path.split('/')[0])
  return [...files.filter(f => !f.path.includes('/')).map(f => ({ name: f.path, files: [f] })),
    ...[...folders].map(([name, files]) => ({ name, ...separate(files), folder: true }))]
    .map(thing => ({ ...thing, size: sum(thing.files, f => f.file.size) }))
}

/** @type {(entries: any[]) => {files: any[], emptyDirs: any[]}} */
const separate = entries => ({ files: entries.filter(f => !f.isDir), emptyDirs: entries.filter(f => f.isDir) })

/** @type {(thing: any) => any[]} */
const listEntries = thing => [...thing.files, ...thing.emptyDirs ?? []]

const sum = (list, of) => list.reduce((all, one) => all + of(one), 0)

/** @type {(thing: any) => string} identify returns the same text for a thing that is chosen twice. */
export const identify = thing => thing.path ?? listEntries(thing).map(({ path, file, isDir }) => isDir ? path : [path, file.size, file.lastModified].join(' ')).sort().join('\n')

/**
 * readAgain returns the present version of a thing, without its copy. It returns nothing if the browser refuses, as it does for a
 * file from its dialog that has changed since it was chosen.
 * @type {(thing: any) => Promise<any>}
 */
export async function readAgain(earlier) {
  const { name, folder } = earlier
  const before = listEntries(earlier)
  const { entry } = before[0]
  const files = entry ? await readDropped(entry, () => {}) : before.map(({ path, file }) => ({ path, file }))
  const canRead = await Promise.all(files.map(({ file, error }) => error ? Promise.reject(error) : file.slice(0, 1).arrayBuffer())).then(() => true, () => false)
  return canRead && files.length ? { name, folder, ...separate(files), size: sum(files, f => f.file.size) } : undefined
}

// title returns a name for several files or folders.
export const title = things => things.length > 1 ? t.andMore(visible(things[0].name), things.length - 1) : visible(things[0].name)

const copiesMax = 3 // at a time, because a browser allows six connections to the peer for all tabs, and buttons need some of them
const fileCost = 64 << 10 // extra bytes per file in the progress, for the time that each file needs regardless of its size

// copyIn copies the files of things that are not in the folder yet. It returns the failed
// files with their errors. After it has tried all files of a thing, it sets thing.root to
// the path of the copy, and calls done(thing). If a name is taken, the copy gets another
// name. With apart, all copies go to a directory of that name, where each thing has its own
// subdirectory.
export async function copyIn(things, row, signal, done, apart) {
  const files = things.flatMap(thing => thing.files)
  const left = []
  for (const thing of things) {
    const missing = listEntries(thing).filter(f => !f.copied)
    thing.missing = missing.length
    if (missing.length) left.push(...missing.map(f => [f, thing]))
    else done(thing)
  }
  const total = sum(things, thing => thing.size)
  let tried = files.filter(f => f.copied).length
  let bytes = total - sum(left, ([f]) => f.file.size)
  const sending = new Map() // bytes sent so far, for files in progress
  const failed = []
  const job = randomID()
  const show = () => {
    const now = bytes + sum([...sending.values()], n => n)
    row.at(files.length > 1 ? t.filesCopied(tried, files.length) : t.copying, now, total, (now + tried * fileCost) / (total + files.length * fileCost))
  }
  const copy = async (f, thing) => {
    if (f.error) throw f.error
    if (apart || thing.folder) thing.batch ??= randomID()
    const values = thing.batch ? { path: (apart ? apart + '/' : '') + f.path, batch: thing.batch, for_send: apart && true } : { name: f.path, batch: 'files' }
    const more = { job, title: row.name, ...f.isDir && { is_dir: true }, ...thing.batch && thing.root && { continues: true } }
    const { root, path } = await upload(f.file, { ...values, ...more }, sent => { sending.set(f, sent); show() }, signal)
    f.copied = true
    thing.root = apart ? root + path.slice(root.length).match(/^.[^/\\]*/s)[0] : root // the path inside that subdirectory
  }
  let next = 0
  const work = async () => {
    while (next < left.length) {
      signal.throwIfAborted()
      const [f, thing] = left[next++]
      try {
        await copy(f, thing)
      } catch (error) {
        signal.throwIfAborted()
        failed.push({ name: f.path, error })
        if (error.key === 'error.upload_given_up') thing.isGivenUp = true
      }
      sending.delete(f)
      bytes += f.file.size
      if (!f.isDir) tried++
      show()
      if (--thing.missing) continue
      if (thing.isGivenUp) forgetCopy(thing)
      else done(thing)
    }
  }
  show()
  try {
    await Promise.all(Array.from({ length: copiesMax }, work))
  } catch (error) { // delete incomplete copies
    for (const thing of things.filter(isHalf)) {
      await remove('uploads', { batch: thing.batch }).catch(() => {}) // the batch may not exist yet
      forgetCopy(thing)
    }
    throw error
  } finally {
    remove('uploads/jobs', { job }).catch(() => {}) // a peer that has stopped has forgotten the job
  }
  return failed
}

/** @type {() => string} */
const randomID = () => [...crypto.getRandomValues(new Uint8Array(16))].map(b => b.toString(16).padStart(2, '0')).join('')

/** @type {(thing: any) => void} After forgetCopy, the next try copies all files of a thing. */
function forgetCopy(thing) {
  for (const f of listEntries(thing)) f.copied = false
  thing.root = thing.batch = thing.isGivenUp = undefined
}

const isHalf = thing => thing.batch && thing.missing > 0

const atWork = new Set() // rows of tasks that end if the user leaves the page

// isBusy reports whether the user would lose something by leaving the page.
export const isBusy = () => atWork.size > 0 || document.querySelector('.unfinished') !== null

// working adds a row with a progress bar to list, for files that are being prepared for
// sharing or sending.
export function working(list, name, stop) {
  const bar = h('progress', { max: 1, 'aria-label': name })
  const text = h('p', { class: 'meta' }, t.beginning)
  const acts = h('div', { class: 'acts' }, stop && button(t.cancel, t.cancelThing(name), async () => stop()))
  const why = h('ul', { class: 'inner', 'aria-label': t.notCopied, hidden: true })
  const element = h('li', {}, h('div', { class: 'item' },
    h('div', { class: 'text' }, h('p', { class: 'title' }, h('bdi', {}, name)), bar, text), acts), why)
  list.append(element)
  const row = {
    name,
    onpart(part) {}, // called with the progress from 0 to 1
    say(what) { setText(text, what) },
    at(what, done, total, part = total && done / total) {
      if (part) bar.value = part
      row.onpart(part || 0)
      row.say(t.amount(what, size(done), total && size(total)))
    },
    end() {
      atWork.delete(row)
      element.remove()
    },
    // fail shows the errors until the user dismisses them. again retries the failed files.
    fail(what, failed, again) {
      atWork.delete(row)
      element.classList.add('unfinished')
      element.firstElementChild.setAttribute('role', 'alert') // the row itself must stay an item of its list
      bar.hidden = true
      text.className = 'meta bad'
      setText(text, what)
      why.hidden = !failed.length
      why.replaceChildren(...failed.slice(0, failedMax).map(({ name, error }) =>
        h('li', {}, h('bdi', {}, visible(name)), h('p', { class: 'meta' }, said(error)))),
      ...failed.length > failedMax ? [h('li', { class: 'quiet' }, t.moreFiles(failed.length - failedMax))] : [])
      acts.replaceChildren(...again ? [button(t.tryAgain, t.tryAgainThing(name), async () => {
        row.end()
        await again()
      })] : [], remover(name, async () => row.end()))
    },
  }
  atWork.add(row)
  return row
}

const failedMax = 20 // names shown in a row

// missing describes the number of failed files.
export const missing = failed => t.missing(failed.length)

// start asks for confirmation when the user leaves the page during a task. After an
// interruption, it reports the unfinished tasks.
export function start() {
  addEventListener('beforeunload', event => { if (atWork.size) event.preventDefault() })
  post('uploads/jobs/collect', {}).then(({ jobs = [] }) => {
    for (const job of jobs) working($(job.for_send ? 'sending' : 'sharing'), job.title).fail(t.leftUnfinished, [])
  }, () => {}) // the next page asks again
}
