using Coordination.Client;

namespace LiveBoard;

/// <summary>Registers what one instance uses: live configuration, a lock, an election and service discovery.</summary>
internal static class BoardServices
{
    public static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(6);

    public static void AddBoard(this WebApplicationBuilder builder, string server, BoardIdentity identity)
    {
        builder.Configuration["ConnectionStrings:Coordination"] = server;
        builder.Services.Configure<CoordinationOptions>(static options => options.SessionTimeout = SessionTimeout);
        builder.AddCoordination()
            .AddConfiguration(BoardSettings.Root, source => source.Optional = true)
            .AddLiveOptions<BoardSettings>("Board")
            .AddLocks(BoardLock.BasePath, options => options.Identity = identity.Id)
            .AddElectedService<BoardLeader>(BoardLeader.ElectionPath, options => options.ParticipantId = identity.Id)
            .AddServiceRegistration(BoardIdentity.Service, options =>
            {
                options.InstanceId = identity.Id;
                options.Address = "127.0.0.1";
            })
            .AddServiceDirectory();
        builder.Services.AddSingleton(identity).AddSingleton<BoardLock>().AddSingleton<BoardFeed>();
    }
}
