// Notices about followed and synced folders that wait for the user's decision. They lead to the view that has the question.

import * as attention from './attention.js'
import { $, button, h, keyed } from './dom.js'
import { t } from './lang.js'
import { go, isShown } from './places.js'
import { isUsable } from './syncparts.js'
import { among } from './text.js'

const asking = new Map() // lists of {id, text, view, path}, by view

/** @type {(dir: {name: string, state: string, copies?: number}) => string} */
function describeQuestion(dir) {
  if (dir.state === 'asking') return t.folderAsks(among(dir.name))
  return dir.copies && isUsable(dir) ? t.folderHasConflicts(among(dir.name)) : ''
}

// update sets the folders of a view.
export function update(view, dirs) {
  asking.set(view, dirs.filter(describeQuestion).map(dir => ({ id: [view, dir.state === 'asking', dir.dir].join(' '), text: describeQuestion(dir), view, path: dir.dir })))
  attention.ask(view, asking.get(view))
  draw()
}

export function draw() {
  keyed($('questions'), [...asking.values()].flat().filter(q => !isShown(q.view)), q => q.id, ({ text, view, path }) => {
    const show = button(t.show, t.onThing(t.show, text), () => {
      go(view)
      $(view + '-list').rows.get(path)?.element.scrollIntoView({ block: 'nearest' })
    })
    show.className = 'main'
    return { element: h('li', { class: 'item short' }, h('p', { class: 'text' }, text), h('div', { class: 'acts' }, show)) }
  })
}
