using Coordination.Client;
using Coordination.DataProtection;
using Coordination.Protocol;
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
    /// By default, only the ACL of the znodes protects the keys. Configure the client with credentials and
    /// <see cref="DefaultAccess.Creator"/>, or encrypt the keys with one of the <c>ProtectKeysWith...</c> methods.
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
            options.XmlRepository = new ZnodeXmlRepository(
                key is null ? services.GetRequiredService<ICoordinationClient>() : services.GetRequiredKeyedService<ICoordinationClient>(key),
                keys,
                services.GetService<TimeProvider>() ?? TimeProvider.System,
                LoggerOf(services)));
        ReloadForUnknownKeys(builder.Services);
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
            return services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository is ZnodeXmlRepository repository
                ? new ReloadingKeyRingProvider(Create, repository, LoggerOf(services))
                : Create();
        });
    }

    private static ILogger LoggerOf(IServiceProvider services) =>
        (services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance).CreateLogger("Coordination.DataProtection");
}
