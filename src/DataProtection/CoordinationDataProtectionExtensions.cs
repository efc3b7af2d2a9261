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
    private const string DefaultPath = "/data-protection/keys";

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
    /// <param name="applicationName">
    /// The name that all instances share, so that they can run in different folders. Changing it invalidates their cookies and tokens. Unlike
    /// <c>SetApplicationName</c>, it keeps the cookies valid that an instance in the same folder issued without a name.
    /// </param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The name is null or white space, or is a znode path while <paramref name="path"/> is also set.</exception>
    public static ICoordinationBuilder PersistDataProtectionKeys(
        this ICoordinationBuilder builder, string path = DefaultPath, string applicationName = "")
    {
        ArgumentNullException.ThrowIfNull(builder);

        // Null is not the default, because it is what a missing setting gives.
        ArgumentNullException.ThrowIfNull(applicationName);
        if (applicationName.Length > 0)
            CheckName(applicationName, path);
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
        if (applicationName.Length > 0)
            ApplicationName.Set(builder.Services, applicationName);
        return builder;
    }

    /// <summary>Swapped arguments would start a new key ring, which signs every user out.</summary>
    private static void CheckName(string applicationName, string path)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(applicationName);
        if (path != DefaultPath && ZnodePath.Violation(applicationName) is null)
        {
            throw new ArgumentException(
                OneLine($"The application name '{applicationName}' is a znode path. Pass the path first, and the name second. "
                    + "If the name is correct, pass it to SetApplicationName instead."),
                nameof(applicationName));
        }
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
