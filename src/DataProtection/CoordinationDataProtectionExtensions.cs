using Coordination.Client;
using Coordination.DataProtection;
using Coordination.Protocol;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that store ASP.NET Core Data Protection keys in znodes.</summary>
public static class CoordinationDataProtectionExtensions
{
    /// <summary>
    /// Stores Data Protection keys in znodes, so that all instances of the application can read each other's cookies and tokens, and a
    /// restart does not sign users out.
    /// </summary>
    /// <remarks>
    /// Any client that can read the keys can forge cookies. If the client has credentials, the start fails unless something decides who
    /// reads them: a settings directory from <c>coordination app add</c>, <see cref="DefaultAccess.Creator"/>, <c>ConfigureAccess</c>, one of
    /// the <c>ProtectKeysWith...</c> methods, or the ACL of the stored keys.
    /// </remarks>
    /// <param name="builder">The client builder.</param>
    /// <param name="path">The path of the znode under which the keys are stored.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder PersistDataProtectionKeys(this ICoordinationBuilder builder, string path = "/data-protection/keys")
    {
        ArgumentNullException.ThrowIfNull(builder);
        ZnodePath keys = path;
        object? key = builder.ServiceKey;
        builder.Services.AddDataProtection();
        builder.Services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, services) =>
        {
            ApplicationName.WarnIfMissing(services, LoggerOf(services));
            ICoordinationClient client =
                key is null ? services.GetRequiredService<ICoordinationClient>() : services.GetRequiredKeyedService<ICoordinationClient>(key);
            var access = new KeyAccessGuard(client, keys, () => KeyAccessSettings.FindUndecided(services, key, keys, options));
            options.XmlRepository = new ZnodeXmlRepository(client, keys, access, services.GetCoordinationRecipeClock(), LoggerOf(services));
        });
        builder.Services.AddHostedService<KeyAccessAtStart>();
        if (BuildTool.Current is not null)
            builder.Services.AddDataProtection().DisableAutomaticKeyGeneration();
        ReloadForUnknownKeys(builder.Services);
        return builder;
    }

    /// <summary>
    /// Stores Data Protection keys in znodes and names the application, so that its instances can read each other's cookies and tokens
    /// even if they run in different folders.
    /// </summary>
    /// <remarks>
    /// Unlike <c>SetApplicationName</c>, this method keeps the cookies valid that an instance in the same folder issued without a name.
    /// If the client has credentials, the start fails while every client can read the keys.
    /// </remarks>
    /// <param name="builder">The client builder.</param>
    /// <param name="applicationName">The name that all instances share. Changing it invalidates their cookies and tokens.</param>
    /// <param name="path">The path of the znode under which the keys are stored.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder PersistDataProtectionKeys(
        this ICoordinationBuilder builder, string applicationName, string path = "/data-protection/keys")
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(applicationName);
        builder.PersistDataProtectionKeys(path: path);
        ApplicationName.Set(builder.Services, applicationName);
        return builder;
    }

    /// <summary>Wraps ASP.NET Core's key ring provider, unless the application has its own provider or key repository.</summary>
    private static void ReloadForUnknownKeys(IServiceCollection collection)
    {
        ServiceDescriptor registered = collection.Last(static service => !service.IsKeyedService && service.ServiceType == typeof(IKeyRingProvider));
        if (registered.ImplementationType?.Assembly != typeof(IKeyRingProvider).Assembly)
            return;

        object key = new();
        collection.AddKeyedTransient(typeof(IKeyRingProvider), key, registered.ImplementationType);
        collection[collection.IndexOf(registered)] = ServiceDescriptor.Singleton<IKeyRingProvider>(services =>
        {
            IKeyRingProvider Create() => services.GetRequiredKeyedService<IKeyRingProvider>(key);
            if (BuildTool.Current is { UsesConfiguration: false } tool)
                return new UnavailableKeyRing(tool);

            return services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository is ZnodeXmlRepository repository
                ? new ReloadingKeyRingProvider(Create, repository, LoggerOf(services))
                : Create();
        });
    }

    private static OneLineLogger LoggerOf(IServiceProvider services) =>
        new((services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance).CreateLogger("Coordination.DataProtection"));
}
