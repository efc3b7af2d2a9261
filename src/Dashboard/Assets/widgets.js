import { h } from './dom.js';
import { count, exact, number, text } from './format.js';
import { amended, current, link } from './route.js';

export const badge = (label, tone = '') => h('span', { class: `badge ${tone}` }, label);

export const muted = (...content) => h('span', { class: 'muted' }, content);

export const empty = (title, ...hint) => h('div', { class: 'card empty', key: 'empty' }, h('strong', null, title), h('p', null, hint));

/** The empty state of a list, once its scan, if any, has finished. It does not claim that nothing exists if something is left out. */
export function nothing(scan, ...message) {
    if (scan?.isComplete === false) return null;
    const [title, ...hint] = current().parameters.filter ? ['Nothing matches the filter', 'Clear the filter to see everything.'] : message;
    return empty(scan?.skipped > 0 || scan?.isTruncated ? `${title} in the znodes that could be read` : title, hint);
}

/** Names a process in the same way on every page. */
export function processLabel({ application, identity, session }) {
    if (application) return [text(identity, 80), ' ', muted(text(application, 80))];
    return identity ? text(identity, 80) : muted(session ? `session ${session}` : 'unknown');
}

export const button = (label, onclick, tone = '') => h('button', { type: 'button', class: tone, key: label, onclick }, label);

export const title = (name, description, ...tools) => [
    h('div', null, h('h1', null, name), h('p', { class: 'muted' }, description)),
    h('div', { class: 'tools' }, tools),
];

/**
 * A table that becomes a list of cards on a narrow screen. A column is [heading, class]. A row is { key, cells }, and its first cell
 * names it.
 */
export function table(name, columns, rows) {
    const cell = (content, i) => h('td', { class: columns[i][1], 'data-label': i > 0 && columns[i][0] }, h('div', null, content));
    return h('table', { 'aria-label': name, key: name },
        h('thead', null, h('tr', null, columns.map(([heading, style]) => h('th', { scope: 'col', class: style }, heading)))),
        h('tbody', null, rows.map(row => h('tr', { key: row.key }, row.cells.map(cell)))));
}

export function pager({ total, page, pageSize }) {
    const last = Math.ceil(total / pageSize);
    if (last <= 1) return null;
    const step = (label, target, enabled) =>
        h('a', { class: 'button', href: amended({ page: enabled ? target : page }), 'aria-disabled': !enabled && 'true' }, label);
    return h('nav', { class: 'pager', key: 'pager', 'aria-label': 'Pages of the list' },
        muted(`${number((page - 1) * pageSize + 1)}–${number(Math.min(total, page * pageSize))} of ${number(total)}`),
        step('First', 1, page > 1), step('Previous', page - 1, page > 1), step('Next', page + 1, page < last), step('Last', last, page < last));
}

/** Says how many items there are, and why there may be more. */
export function summary(total, noun, scan) {
    return h('p', { class: 'summary', key: 'summary' },
        h('strong', null, count(total, noun)),
        scan && !scan.isComplete && h('span', { class: 'busy', key: 'busy' }, `Scanning: ${count(scan.visited, 'znode')} so far`),
        scan?.isTruncated && badge('Stopped at the limit. There are more.', 'warn'),
        scan?.skipped > 0 && muted(`${count(scan.skipped, 'znode')} skipped (no permission, or too many children): `, text(scan.skippedNames)));
}

export function filter(label) {
    let timer;
    const input = h('input', { type: 'search', class: 'filter', placeholder: label, 'aria-label': label, spellcheck: 'false' });
    input.value = current().parameters.filter ?? '';
    input.oninput = () => {
        clearTimeout(timer);
        timer = setTimeout(() => input.isConnected && location.replace(amended({ filter: input.value.trim(), page: null })), 150);
    };
    return input;
}

/** Links to a path and to each of its ancestors. */
export function breadcrumbs(page, path) {
    const names = path.split('/').filter(Boolean);
    return h('nav', { class: 'crumbs', key: 'crumbs', 'aria-label': 'Path' },
        h('a', { href: link(page, { path: '/' }) }, 'root'),
        names.map((name, i) => [
            muted('/'),
            h('a', { href: link(page, { path: `/${names.slice(0, i + 1).join('/')}` }), 'aria-current': i === names.length - 1 && 'location' },
                exact(name)),
        ]));
}

let toastTimer;

export function toast(message) {
    const element = document.getElementById('toast');
    element.textContent = message;
    clearTimeout(toastTimer);
    toastTimer = setTimeout(() => element.replaceChildren(), 5000);
}
