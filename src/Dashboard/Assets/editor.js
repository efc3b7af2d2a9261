// The dialogs that change znodes. They are outside the live content, so an update never touches an edit in progress.
import { readLoaded, write } from './api.js';
import { diff, withLineEndings } from './diff.js';
import { h, update } from './dom.js';
import { block, child, exact, text } from './format.js';
import { instances, needsAttention, outcome } from './rollout.js';
import { link } from './route.js';
import { button, muted, toast } from './widgets.js';

const readValue = (path, key) => readLoaded('value', key == null ? { path } : { path, item: key });

export const note = (tone, message) => h('p', { class: `note ${tone}` }, text(message, 1000));

export function openDialog(title, path, ...content) {
    const dialog = h('dialog', { 'aria-labelledby': 'dialog-title', onclose: () => dialog.remove() },
        h('h2', { id: 'dialog-title' }, title, ' ', h('code', null, exact(path))), content);
    dialog.route = location.hash;
    document.body.append(dialog);
    dialog.showModal();
    return dialog;
}

/** Closes the dialogs of a view that the browser has left, as Escape does. An editor with unsaved changes therefore stays. */
export function dismissDialogs() {
    for (const dialog of document.querySelectorAll('dialog')) {
        if (dialog.route !== location.hash && dialog.dispatchEvent(new Event('cancel', { cancelable: true }))) dialog.close();
    }
}

/** Returns the click handler of a dialog's button that writes. The button is disabled while it waits, and works again after a failure. */
export const sending = (notes, act) => async ({ currentTarget: sender }) => {
    sender.disabled = true;
    update(notes, h('p', { class: 'busy' }, 'Working'));
    try {
        await act();
    } catch (error) {
        if (!notes.isConnected) return toast(error.message);
        update(notes, note('bad', error.message));
        sender.disabled = false;
        sender.focus();
    }
};

/** Confirms an action that cannot be undone, so that one stray click does not do it. */
export function ask(name, heading, label, explanation, act) {
    const notes = h('div', { role: 'alert' });
    const confirm = sending(notes, () => act().then(() => dialog.close()));
    const close = button('Close', () => dialog.close());
    const dialog = openDialog(heading, name, h('p', null, explanation), notes, h('footer', null, close, button(label, confirm, 'danger')));
    close.focus();
}

/** Closes the dialog of a write. A rejection or a warning stays on the screen until the viewer closes it. */
export function finish(dialog, message, { root, revision, rollout, warning }) {
    dialog.close();
    toast(rollout ? `${rollout.undone ? 'The change was undone.' : message} ${outcome(rollout)}` : message);
    dispatchEvent(new Event('written'));
    if (!warning && !(rollout && needsAttention(rollout))) return;
    const close = () => report.close();
    const notes = h('div', { role: 'alert' });

    // Without its revision, the undo is not offered for undoing in turn.
    const undo = sending(notes, async () => finish(report, 'Undone.', { ...await write('undo', { path: root, revision }), revision: null }));
    const isRejected = rollout?.rejected > 0 && !rollout.change;
    const report = openDialog(isRejected ? 'Rejected change to' : 'Changed', root,
        rollout && [h('p', null, outcome(rollout)), instances(rollout)], warning && note('warn', warning), notes,
        h('footer', null, h('a', { class: 'button', href: link('history', { path: root }), onclick: close }, 'History'), button('Close', close),
            revision != null && button('Undo', undo, isRejected ? 'primary' : '')));
}

/** Shows a dialog whose button sends one write. Without an action, it can only be closed. */
export function confirm(heading, path, content, action) {
    const notes = h('div', { role: 'alert' });
    const send = sending(notes, async () => finish(dialog, action.done, await write(action.name, action.body)));
    const cancel = button(action ? 'Cancel' : 'Close', () => dialog.close());
    const dialog = openDialog(heading, path, content, notes, h('footer', null, cancel, action && button(action.label, send, 'danger')));
    cancel.focus();
}

/** `page` is the path of the configuration page, if the edit starts there. `key` selects one of the keys in a znode of extra keys. */
export async function edit(path, { page, key } = {}) {
    try {
        const { value } = await readValue(path, key);
        if (!value) toast('The znode no longer exists, or the dashboard may not read it.');
        else if (value.text == null) toast('The value is not text, so you cannot edit it here.');
        else if (!document.querySelector('dialog')) new Editor(path, value, { page, key });
    } catch (error) {
        toast(error.message);
    }
}

/** Shows a value that a list hides. */
export async function reveal(path, key) {
    try {
        const { value } = await readValue(path, key);
        if (!value) toast('The znode no longer exists, or the dashboard may not read it.');
        else if (!document.querySelector('dialog')) confirm('Value of', key ?? path, block(value.text ?? value.hex, 'text'));
    } catch (error) {
        toast(error.message);
    }
}

/** Creates a znode under a parent, or a key on a configuration page. */
export const create = (parent, isKey) => new Editor(parent, null, { page: isKey ? parent : null });

export function remove(path, value, onDeleted) {
    const notes = h('div', { role: 'alert' });
    const send = sending(notes, async () => {
        const result = await write('delete', { path, version: value.version, created: value.created });
        onDeleted();
        finish(dialog, 'Deleted.', result);
    });
    const cancel = button('Cancel', () => dialog.close());
    const dialog = openDialog('Delete', path,
        h('p', null, 'You cannot undo this.'),
        value.isEphemeral && note('warn', 'This znode is ephemeral. If it holds a lock, its owner may keep working while another client acquires the lock.'),
        value.text && diff(value.text, null), notes,
        h('footer', null, cancel, button('Delete', send, 'danger')));
    cancel.focus();
}

class Editor {
    #path;
    #base;
    #page;
    #key;
    #destination;
    #dialog;
    #timer;
    #latestCheck = 0;
    #isSaving = false;
    #name = h('input', { type: 'text', spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off' });
    #text = h('textarea', { spellcheck: 'false', autocapitalize: 'off', dir: 'ltr' });
    #message = h('input', { type: 'text', maxlength: 1000, autocomplete: 'off' });
    #form = h('div');
    #review = h('div', { hidden: true });
    #notes = h('div', { role: 'alert' });
    #footer = h('footer');
    #untouched;

    /** `base` is the value that the edit starts from, or null for a new znode under `path`. */
    constructor(path, base, { page, key }) {
        [this.#path, this.#base, this.#page, this.#key] = [path, base, page, key];
        this.#text.value = base?.text ?? '';
        this.#untouched = this.#text.value;
        this.#text.rows = Math.min(18, Math.max(4, this.#untouched.split('\n').length + 1));
        if (!base) this.#form.append(h('label', null, page ? 'Key' : 'Name', this.#name));
        this.#form.append(h('label', null, 'Value', this.#text));
        if (page) this.#form.append(h('label', null, 'Message for the history (optional)', this.#message));
        this.#form.oninput = () => {
            clearTimeout(this.#timer);
            this.#timer = setTimeout(() => this.#target() && this.#check(), 300);
        };
        this.#dialog = openDialog(base ? 'Edit' : 'Add under', key ?? path, this.#form, this.#review, this.#notes, this.#footer);
        this.#dialog.oncancel = event => {
            if (this.#text.value === this.#untouched) return;
            event.preventDefault();
            update(this.#notes, note('warn', 'You have unsaved changes. Choose Cancel to discard them.'));
        };
        this.#showForm();
    }

    #target() {
        const name = this.#name.value;
        return this.#base ? this.#path : name && (this.#page ? this.#path : child(this.#path, name));
    }

    #change() {
        return {
            path: this.#target(),
            text: withLineEndings(this.#base?.text ?? '', this.#text.value),
            version: this.#base?.version,
            created: this.#base?.created,
            page: this.#page,
            key: this.#page && !this.#base ? this.#name.value : this.#key,
            message: this.#message.value.trim() || null,
        };
    }

    #show(isReview, ...buttons) {
        this.#form.hidden = isReview;
        this.#review.hidden = !isReview;
        this.#footer.replaceChildren(
            muted(this.#base ? `Version ${this.#base.version} · ${this.#base.format}` : ''), button('Cancel', () => this.#dialog.close()), ...buttons);
    }

    #showForm() {
        this.#show(false, button('Review changes', () => this.#startReview(), 'primary'));
        (this.#base ? this.#text : this.#name).focus();
    }

    async #check() {
        clearTimeout(this.#timer);
        const check = ++this.#latestCheck;
        const result = await write('check', this.#change()).catch(error => ({ error: error.message, warnings: [] }));
        if (check !== this.#latestCheck) return false;
        this.#destination = result.destination;
        update(this.#notes, result.error && note('bad', result.error), result.warnings.map(warning => note('warn', warning)));
        return !result.error;
    }

    async #startReview() {
        const change = this.#change();
        if (!change.path) update(this.#notes, note('bad', `Enter a ${this.#page ? 'key' : 'name'}.`));
        else if (change.text === this.#base?.text) update(this.#notes, note('warn', 'The value is unchanged.'));
        else if (await this.#check()) this.#showReview();
    }

    #showReview() {
        const change = this.#change();
        const code = value => h('code', null, exact(value));
        const intro = this.#base ? 'Review the changes before you save them.'
            : this.#destination ? ['This adds ', code(this.#destination.key), ' for applications that load ', code(this.#destination.root), '.']
            : ['This creates ', code(change.path), '.'];
        this.#review.replaceChildren(h('p', null, intro), diff(this.#base?.text, change.text));
        this.#show(true, button('Back', () => this.#showForm()), button('Save', () => this.#save(change), 'primary'));
        this.#review.lastChild.focus();
    }

    async #save(change) {
        if (this.#isSaving) return;
        this.#isSaving = true;
        try {
            update(this.#notes, h('p', { class: 'busy' }, 'Saving'));
            finish(this.#dialog, 'Saved.', await write('save', change));
        } catch (error) {
            const isRebased = error.status === 409 && this.#base && await this.#rebase();
            update(this.#notes, note('bad', error.message),
                isRebased && note('warn', 'The comparison now starts from the current value. Save again to replace it.'));
        } finally {
            this.#isSaving = false;
        }
    }

    async #rebase() {
        const latest = await readValue(this.#path, this.#key).catch(() => null);
        if (latest?.value?.text == null) return false;
        this.#base = latest.value;
        this.#showReview();
        return true;
    }
}
