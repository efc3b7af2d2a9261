// Shows the view that the URL names, and refreshes it every second while the tab is visible.
import { read } from './api.js';
import { refreshApplications, showApplications } from './applications.js';
import { clients } from './clients.js';
import { configuration } from './configuration.js';
import { h, hasSelection, update } from './dom.js';
import { dismissDialogs } from './editor.js';
import { ensemble } from './ensemble.js';
import { duration, setClock, staleAfter, text } from './format.js';
import { history } from './history.js';
import { jobs } from './jobs.js';
import { elections, locks } from './locks.js';
import { login } from './login.js';
import { overview } from './overview.js';
import { partitions } from './partitions.js';
import { queues } from './queues.js';
import { current, link } from './route.js';
import { services } from './services.js';
import { takeToken } from './token.js';
import { badge, button, empty } from './widgets.js';
import { search, znodes } from './znodes.js';

const pages = new Map(Object.entries({ overview, locks, elections, partitions, services, jobs, queues, configuration, history, znodes, search, clients, ensemble }));
const interval = 1000;
const loadingInterval = 100;
const [main, heading, content, status, banner] = ['main', 'heading', 'content', 'status', 'banner'].map(id => document.getElementById(id));

let view, parameters, place, timer, reply, failure, shownAt;
let latestRequest = 0;
let isPaused = false;
let isSignedOut = false;

function navigate() {
    takeToken();
    dismissDialogs();
    const route = current();
    const name = pages.has(route.page) ? route.page : 'overview';
    parameters = route.parameters;
    view = pages.get(name)(parameters);
    shownAt = null;
    isPaused = false;

    // A new filter, order or page number keeps the heading, so that typing in it continues.
    const next = JSON.stringify([name, { ...parameters, filter: null, sort: null, page: null }], (_, value) => value ?? undefined);
    if (next !== place) {
        heading.replaceChildren(...view.heading());
        content.replaceChildren(h('p', { class: 'busy', key: 'loading' }, 'Loading'));
        if (place && !document.activeElement.closest('#top, #scope')) main.focus({ preventScroll: true });
        scrollTo(0, 0);
        place = next;
    }
    const filter = main.querySelector('.filter');
    if (filter && filter !== document.activeElement) filter.value = parameters.filter ?? '';
    showApplications(view.tab ?? name);
    for (const anchor of document.querySelectorAll('#top a')) anchor.setAttribute('href', link(anchor.hash.slice(2).split('?')[0]));
    for (const tab of document.querySelectorAll('#top nav a')) {
        tab.ariaCurrent = tab.hash === link(view.tab ?? name) ? 'page' : null;
        if (tab.ariaCurrent) document.title = `${tab.textContent} · Coordination`;
    }
    refresh();
}

async function refresh() {
    clearTimeout(timer);
    const request = ++latestRequest;
    const outcome = await read(view.source, parameters).catch(error => error);
    if (request !== latestRequest) return;
    isSignedOut = Boolean(outcome.needsToken);
    heading.hidden = isSignedOut;
    if (isSignedOut) return showLogin(outcome.message);
    failure = outcome instanceof Error ? outcome.message : null;
    if (!failure) reply = outcome;
    refreshApplications(!failure && reply.connected);
    const isLoading = !failure && reply.connected && !reply.error && (!reply.data || reply.data.scan?.isComplete === false);
    if (!document.hidden && !isPaused) timer = setTimeout(refresh, isLoading ? loadingInterval : interval);
    if (!failure) show();
    else if (!shownAt) content.replaceChildren();
    showStatus();
}

function showLogin(reason) {
    shownAt = null;
    isPaused = false;
    update(status);
    update(banner);
    content.classList.remove('stale');
    update(content, login(reason, refresh));
    const input = content.querySelector('input');
    input.focus();
    input.select();
}

function show() {
    setClock(reply.now);
    if (shownAt && (isPaused || hasSelection(content))) return;
    if (reply.data) {
        const hadFocus = content.contains(document.activeElement);
        update(content, view.render(reply.data, reply));
        if (hadFocus && !content.contains(document.activeElement)) main.focus({ preventScroll: true });
        if (reply.connected || view.worksOffline || !shownAt) shownAt = Date.now() - reply.age - reply.scanAge;
    } else if (!reply.connected && !shownAt) {
        update(content, empty('No data yet', 'This page loads as soon as a server responds.'));
    } else if (reply.error && !shownAt) {
        update(content, empty('Cannot show this page', text(reply.error, 1000)));
    }
}

function problem() {
    if (failure) return failure;
    if (!reply.connected) return reply.problem;
    if (reply.error && shownAt) return reply.error;
    return reply.age > staleAfter ? 'The server is slow to respond.' : null;
}

function showStatus() {
    if (isSignedOut || (!reply && !failure)) return;
    const reason = problem();
    const isHeld = isPaused || hasSelection(content);
    const [label, tone] = reason ? ['Stale', 'bad'] : isHeld ? ['Paused', 'warn']
        : reply.scanAge > staleAfter ? [`${duration(reply.age + reply.scanAge)} old`, 'warn'] : ['Live', 'good'];
    update(status,
        reply?.server && h('span', { class: 'muted server', key: 'server', title: 'The connected server' }, reply.server),
        reply && !reply.canWrite && badge('Read-only'),
        h('span', { id: 'state', class: `badge dot ${tone}`, key: 'state' }, label),
        Object.assign(button(isPaused ? 'Resume' : 'Pause', togglePause, 'quiet'), { key: 'pause' }));

    // The age changes every second. Screen readers would announce the alert again each time.
    update(banner, reason && h('p', null, text(reason, 500),
        shownAt && (failure || !view.worksOffline) && h('span', { 'aria-hidden': 'true' }, ` The data below is ${duration(Date.now() - shownAt)} old.`)));
    content.classList.toggle('stale', Boolean(view.worksOffline ? failure : reason));
}

function togglePause() {
    isPaused = !isPaused;
    showStatus();
    if (!isPaused) refresh();
}

addEventListener('hashchange', navigate);
addEventListener('written', () => {
    isPaused = false;
    shownAt = null;
    refresh();
});
document.addEventListener('visibilitychange', () => document.hidden || isPaused || refresh());
document.addEventListener('selectionchange', showStatus);
document.addEventListener('keydown', event => {
    if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target.closest('input, select, textarea, dialog')) return;
    event.preventDefault();
    heading.querySelector('input')?.focus();
});

// After the first click on a button, another control can be under the pointer, such as the one that reverses the action.
let beganOnButton = false;
for (const type of ['mousedown', 'click']) {
    addEventListener(type, event => {
        if (event.detail <= 1) {
            beganOnButton = Boolean(event.target.closest('button'));
        } else if (beganOnButton) {
            event.preventDefault();
            event.stopPropagation();
        }
    }, { capture: true });
}
document.getElementById('skip').onclick = () => main.focus();
navigate();
