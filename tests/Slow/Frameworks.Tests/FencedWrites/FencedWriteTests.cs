using System.Collections.Concurrent;
using System.Data.Common;
using Coordination.Client;
using Coordination.Server;
using Microsoft.AspNetCore.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Frameworks.Tests.FencedWrites;

/// <summary>Runs the guide's code against PostgreSQL. A paused instance has a stopped clock and no traffic, so it does not notice its loss.</summary>
public sealed class FencedWriteTests
{
    private const string IdleLimit = "Options=-c idle_in_transaction_session_timeout=5s";

    [Fact]
    public async Task The_guide_shows_the_code_that_is_tested()
    {
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs/sdk/fenced-writes.md"), Cancellation);
        string code = await File.ReadAllTextAsync(RepositoryRoot.Combine("tests/Slow/Frameworks.Tests/FencedWrites/Guide.cs"), Cancellation);
        IEnumerable<string> blocks = page.Split("```csharp").Select(static block => block.Split("```")[0]);
        string[] types = [.. blocks.Where(static block => block.StartsWith("\ninternal ", StringComparison.Ordinal))];

        Assert.Contains(IdleLimit, page, StringComparison.Ordinal);
        Assert.Equal(5, types.Length);
        Assert.All(types, block => Assert.Contains(block, code, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_paused_holder_cannot_write_between_the_read_and_the_write_of_the_next_holder()
    {
        await using PostgreSqlServer database = new();
        await database.StartAsync();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        await using Instance old = new(server, database), next = new(server, database);
        await Task.WhenAll(old.Get<BankMigrator>().MigrateAsync(Cancellation), next.Get<BankMigrator>().MigrateAsync(Cancellation));

        Task late = old.Get<Deposits>().AddAsync(1, 5, Cancellation);
        await old.Saving.ReachedAsync(late);
        await old.LoseSessionUnnoticedAsync();
        Task current = next.Get<Deposits>().AddAsync(1, 20, Cancellation);
        await next.Saving.ReachedAsync(current);
        old.Saving.Resume();
        Exception? refusal = await Record.ExceptionAsync(() => late.WaitAsync(Hang.Limit, Cancellation));
        next.Saving.Resume();
        await current;

        Assert.IsType<DbUpdateConcurrencyException>(refusal?.GetBaseException());
        await old.Get<Deposits>().AddAsync(1, 5, Cancellation);
        await using BankContext db = await next.Get<IDbContextFactory<BankContext>>().CreateDbContextAsync(Cancellation);
        Assert.Equal(25, (await db.Accounts.SingleAsync(Cancellation)).Balance);
        Assert.Equal(2, await db.Outbox.CountAsync(Cancellation));
    }

    [Fact]
    public async Task A_holder_that_is_paused_before_its_commit_is_rolled_back_so_that_the_next_holder_can_write()
    {
        await using PostgreSqlServer database = new();
        await database.StartAsync();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        PausePoint committing = new();
        await using Instance old = new(server, database, new CommitPause(committing)), next = new(server, database);
        await next.Get<BankMigrator>().MigrateAsync(Cancellation);
        old.Saving.Resume();
        next.Saving.Resume();

        Task late = old.Get<Deposits>().AddAsync(1, 5, Cancellation);
        await committing.ReachedAsync(late);
        await old.LoseSessionUnnoticedAsync();
        await next.Get<Deposits>().AddAsync(1, 20, Cancellation);
        committing.Resume();

        Assert.IsNotType<TimeoutException>(await Assert.ThrowsAnyAsync<Exception>(() => late.WaitAsync(Hang.Limit, Cancellation)));
        await using BankContext db = await next.Get<IDbContextFactory<BankContext>>().CreateDbContextAsync(Cancellation);
        Assert.Equal(20, (await db.Accounts.SingleAsync(Cancellation)).Balance);
        Assert.Equal(1, await db.Outbox.CountAsync(Cancellation));
    }

    [Fact]
    public async Task The_next_leader_publishes_the_messages_that_a_paused_leader_had_claimed()
    {
        await using PostgreSqlServer database = new();
        await database.StartAsync();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        await using Instance old = new(server, database), next = new(server, database);
        await next.Get<BankMigrator>().MigrateAsync(Cancellation);
        next.Saving.Resume();
        next.Publishing.Resume();
        for (int amount = 1; amount <= 3; amount++)
            await next.Get<Deposits>().AddAsync(1, amount, Cancellation);

        await old.Get<IHost>().StartAsync(Cancellation);
        await old.Publishing.ReachedAsync();
        await next.Get<IHost>().StartAsync(Cancellation);
        await old.LoseSessionUnnoticedAsync();

        await using BankContext db = await next.Get<IDbContextFactory<BankContext>>().CreateDbContextAsync(Cancellation);
        await Eventually.HoldsAsync(async () => !await db.Outbox.AnyAsync(Cancellation), static () => "the outbox is not empty");
        Assert.Equal([1L, 2L, 3L], next.Published);
    }

    [Fact]
    public async Task Opposite_transfers_on_two_instances_are_never_fenced_out()
    {
        await using PostgreSqlServer database = new();
        await database.StartAsync();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        await using WebApplication first = BuildBank(server, database), second = BuildBank(server, database);
        await first.Services.GetRequiredService<BankMigrator>().MigrateAsync(Cancellation);
        await using BankContext db = await first.Services.GetRequiredService<IDbContextFactory<BankContext>>().CreateDbContextAsync(Cancellation);
        db.Accounts.Add(new() { Id = 2 });
        await db.SaveChangesAsync(Cancellation);
        await Task.WhenAll(first.StartAsync(Cancellation), second.StartAsync(Cancellation));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };
        string[] transfers = ["1/transfers/2?amount=3", "2/transfers/1?amount=1", "2/transfers/2?amount=7"];
        int failed = 0;

        await Parallel.ForAsync(0, 288, new ParallelOptions { MaxDegreeOfParallelism = 12 }, async (i, token) =>
        {
            string address = (i % 2 == 0 ? first : second).Urls.Single();
            using HttpResponseMessage response = await http.PostAsync($"{address}/accounts/{transfers[i % 3]}", content: null, token);
            if (!response.IsSuccessStatusCode)
                Interlocked.Increment(ref failed);
        });

        Assert.Equal(0, failed);
        Assert.Equal([-192m, 192m], await db.Accounts.OrderBy(a => a.Id).Select(a => a.Balance).ToListAsync(Cancellation));
    }

    [Fact]
    public async Task An_instance_needs_no_server_when_no_migration_is_pending()
    {
        await using PostgreSqlServer database = new();
        await database.StartAsync();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        await using WebApplication first = BuildBank(server, database);
        await first.Services.GetRequiredService<BankMigrator>().MigrateAsync(Cancellation);
        await using EmbeddedLink link = server.OpenLink();
        await link.RefuseAsync();
        var services = new ServiceCollection();
        services.AddCoordination(link.ConnectionString).AddLocks();
        services.AddSingleton<BankMigrator>().AddDbContextFactory<BankContext>(options => options.UseNpgsql(database.ConnectionString));
        await using ServiceProvider restarted = services.BuildServiceProvider();

        Assert.Null(await Record.ExceptionAsync(() => restarted.GetRequiredService<BankMigrator>().MigrateAsync(Cancellation)));
    }

    private static WebApplication BuildBank(EmbeddedServer server, PostgreSqlServer database)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<BankMigrator>();
        builder.Services.AddDbContextFactory<BankContext>(options => options.UseNpgsql(database.ConnectionString));
        builder.AddCoordination(server.ConnectionString).UseTestClock().AddExceptionHandler();
        WebApplication app = builder.Build();
        Transfers.Map(app);
        return app;
    }

    private sealed class PausePoint
    {
        private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async Task ReachedAsync(params Task[] work) => await await Task.WhenAny([_reached.Task, .. work]).WaitAsync(Hang.Limit, Cancellation);

        public void Resume() => _resumed.TrySetResult();

        public Task PassAsync(CancellationToken cancellationToken)
        {
            _reached.TrySetResult();
            return _resumed.Task.WaitAsync(cancellationToken);
        }
    }

    private sealed class CommitPause(PausePoint point) : DbTransactionInterceptor
    {
        public override async ValueTask<InterceptionResult> TransactionCommittingAsync(
            DbTransaction transaction, TransactionEventData eventData, InterceptionResult result, CancellationToken cancellationToken = default)
        {
            await point.PassAsync(cancellationToken);
            return result;
        }
    }

    /// <summary>One instance of the application. It pauses before it saves or publishes, and reconnects once the database has answered a save.</summary>
    private sealed class Instance : SaveChangesInterceptor, IMessageBroker, IAsyncDisposable
    {
        private readonly EmbeddedServer _server;
        private readonly FaultProxy _proxy;
        private readonly IHost _host;

        public Instance(EmbeddedServer server, PostgreSqlServer database, params IInterceptor[] interceptors)
        {
            _server = server;
            _proxy = FaultProxy.Start(server.ConnectionString);
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration["ConnectionStrings:coordination"] = _proxy.ConnectionString;
            builder.Services.AddDbContextFactory<BankContext>(options =>
                options.UseNpgsql($"{database.ConnectionString};{IdleLimit}").AddInterceptors(this).AddInterceptors(interceptors));
            builder.Services.AddSingleton<Deposits>().AddSingleton<BankMigrator>().AddSingleton<IMessageBroker>(this);
            builder.AddCoordination().UseTestClock().AddElectedService<OutboxSender>("/leaders/outbox");
            _host = builder.Build();
        }

        public PausePoint Saving { get; } = new();

        public PausePoint Publishing { get; } = new();

        public ConcurrentQueue<long> Published { get; } = new();

        public T Get<T>()
            where T : notnull => _host.Services.GetRequiredService<T>();

        public async Task LoseSessionUnnoticedAsync()
        {
            _proxy.BlackHole();
            Assert.True(await _server.ExpireSessionAsync(Get<ICoordinationClient>().Session.Id, Cancellation));
        }

        public async Task PublishAsync(long id, string text, CancellationToken cancellationToken)
        {
            await Publishing.PassAsync(cancellationToken);
            Published.Enqueue(id);
        }

        public override async ValueTask<InterceptionResult<int>> SavingChangesAsync(
            DbContextEventData eventData, InterceptionResult<int> result, CancellationToken cancellationToken = default)
        {
            await Saving.PassAsync(cancellationToken);
            eventData.Context!.SavedChanges += (_, _) => _proxy.Heal();
            eventData.Context.SaveChangesFailed += (_, _) => _proxy.Heal();
            return result;
        }

        public async ValueTask DisposeAsync()
        {
            _proxy.Heal();
            await _host.StopAsync(Cancellation);
            await ((IAsyncDisposable)_host).DisposeAsync();
            await _proxy.DisposeAsync();
        }
    }
}
