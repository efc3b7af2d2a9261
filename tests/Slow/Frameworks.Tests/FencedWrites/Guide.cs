using System.ComponentModel.DataAnnotations;
using Coordination.AspNetCore;
using Coordination.Recipes;
using Microsoft.EntityFrameworkCore;

namespace Coordination.Frameworks.Tests.FencedWrites;

// The code of docs/sdk/fenced-writes.md. A test compares the two.
internal sealed class BankContext(DbContextOptions<BankContext> options) : DbContext(options)
{
    public DbSet<BankAccount> Accounts => Set<BankAccount>();

    public DbSet<OutboxMessage> Outbox => Set<OutboxMessage>();
}

internal sealed class BankAccount
{
    public int Id { get; set; }

    public decimal Balance { get; set; }

    [ConcurrencyCheck]
    public long FencingToken { get; set; }
}

internal sealed class OutboxMessage
{
    public long Id { get; set; }

    public required string Text { get; set; }

    public long FencingToken { get; set; }
}

internal sealed class Deposits(IDistributedLockProvider locks, IDbContextFactory<BankContext> contexts)
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);

    public Task AddAsync(int id, decimal amount, CancellationToken aborted) => locks.RunAsync($"accounts/{id}", Wait, async (handle, ct) =>
    {
        long token = handle.FencingToken;
        await using BankContext db = await contexts.CreateDbContextAsync(ct);

        // 1. Claim the row. From now on, no earlier holder can change it.
        await db.Accounts.Where(a => a.Id == id && a.FencingToken < token)
            .ExecuteUpdateAsync(set => set.SetProperty(a => a.FencingToken, token), ct);

        // 2. Read the row, unless a later holder has claimed it.
        BankAccount account = await db.Accounts.SingleAsync(a => a.Id == id, ct);
        if (account.FencingToken != token)
            throw new DbUpdateConcurrencyException($"A later holder has claimed account {id}.");

        // 3. Write. ConcurrencyCheck adds the token to the WHERE clause.
        account.Balance += amount;
        db.Outbox.Add(new() { Text = $"Deposited {amount} into account {id}" });
        await db.SaveChangesAsync(ct);
    }, aborted);
}

internal static class Transfers
{
    public static void Map(WebApplication app) => app.MapPost("/accounts/{from}/transfers/{to}", TransferAsync)
        .RequireLock("accounts/{from}", TimeSpan.FromSeconds(5))
        .RequireLock("accounts/{to}", TimeSpan.FromSeconds(5));

    private static async Task TransferAsync(
        int from, int to, decimal amount, IRequestLocks held, IDbContextFactory<BankContext> contexts, CancellationToken ct)
    {
        await using BankContext db = await contexts.CreateDbContextAsync(ct);
        BankAccount source = await ClaimAsync(db, from, held[$"accounts/{from}"].FencingToken, ct);
        BankAccount target = await ClaimAsync(db, to, held[$"accounts/{to}"].FencingToken, ct);
        source.Balance -= amount;
        target.Balance += amount;
        await db.SaveChangesAsync(ct);   // one transaction, which checks both tokens
    }

    private static async Task<BankAccount> ClaimAsync(BankContext db, int id, long token, CancellationToken ct)
    {
        await db.Accounts.Where(a => a.Id == id && a.FencingToken < token)
            .ExecuteUpdateAsync(set => set.SetProperty(a => a.FencingToken, token), ct);
        BankAccount account = await db.Accounts.SingleAsync(a => a.Id == id, ct);
        return account.FencingToken == token ? account : throw new DbUpdateConcurrencyException($"A later holder has claimed account {id}.");
    }
}

internal sealed class BankMigrator(IDistributedLockProvider locks, IDbContextFactory<BankContext> contexts)
{
    public async Task MigrateAsync(CancellationToken stopping)
    {
        await using BankContext db = await contexts.CreateDbContextAsync(stopping);
        if ((await db.Database.GetPendingMigrationsAsync(stopping)).Any())
            await locks.RunAsync("migrations", ct => db.Database.MigrateAsync(ct), stopping);
    }
}

internal interface IMessageBroker
{
    Task PublishAsync(long id, string text, CancellationToken cancellationToken);
}

internal sealed class OutboxSender(IDbContextFactory<BankContext> contexts, IMessageBroker broker) : ElectedBackgroundService
{
    protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
    {
        long token = term.FencingToken;
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        do
        {
            await using BankContext db = await contexts.CreateDbContextAsync(stoppingToken);
            await db.Outbox.Where(m => m.FencingToken < token)
                .ExecuteUpdateAsync(set => set.SetProperty(m => m.FencingToken, token), stoppingToken);

            IQueryable<OutboxMessage> claimed = db.Outbox.AsNoTracking().Where(m => m.FencingToken == token);
            while (await claimed.OrderBy(m => m.Id).FirstOrDefaultAsync(stoppingToken) is { } message)
            {
                await broker.PublishAsync(message.Id, message.Text, stoppingToken);
                await claimed.Where(m => m.Id == message.Id).ExecuteDeleteAsync(stoppingToken);
            }
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }
}
