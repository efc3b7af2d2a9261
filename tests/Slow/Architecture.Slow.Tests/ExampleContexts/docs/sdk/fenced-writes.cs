global using System.ComponentModel.DataAnnotations;
global using Coordination.AspNetCore;
global using Microsoft.EntityFrameworkCore;
