using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.DataProtection;

/// <summary>ASP.NET Core mixes the application's name into all protected data. Without a name, it uses the application's folder.</summary>
internal static partial class ApplicationName
{
    public static void WarnIfMissing(IServiceProvider services, ILogger logger)
    {
        string? name = services.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator;

        // ASP.NET Core registers the first setup. Another one has chosen the name, even if that name equals the folder.
        bool isChosen = services.GetServices<IConfigureOptions<DataProtectionOptions>>().Skip(1).Any();
        if (!isChosen && name is not null && name == services.GetApplicationUniqueIdentifier())
            LogMissing(logger, name);
    }

    /// <summary>Sets the name, and keeps data readable that was protected with the folder as the name.</summary>
    public static void Set(IServiceCollection collection, string name)
    {
        collection.AddDataProtection().SetApplicationName(name);
        ServiceDescriptor registered = collection.Last(
            static service => !service.IsKeyedService && service.ServiceType == typeof(IDataProtectionProvider));
        if (registered.ImplementationFactory is not { } create)
            return;

        collection[collection.IndexOf(registered)] = ServiceDescriptor.Singleton<IDataProtectionProvider>(services =>
            new FallbackProvider((IDataProtectionProvider)create(services), (IDataProtectionProvider)create(new Unnamed(services))));
    }

    [LoggerMessage(4002, LogLevel.Warning,
        "Data Protection has no application name, so only instances in the folder {Folder} can read this instance's cookies and tokens. "
        + "Call PersistDataProtectionKeys(applicationName: ...), which keeps existing cookies valid.")]
    private static partial void LogMissing(ILogger logger, string folder);

    /// <summary>The services as they would be without a name. ASP.NET Core's provider is internal, so only its factory can create one.</summary>
    private sealed class Unnamed(IServiceProvider services) : IServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IOptions<DataProtectionOptions>)
            ? Options.Create(new DataProtectionOptions { ApplicationDiscriminator = services.GetApplicationUniqueIdentifier() })
            : services.GetService(serviceType);
    }
}
